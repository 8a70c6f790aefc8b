// `cluster teams`: lists, shows, creates and removes teams.
#include <fmt/format.h>

#include <algorithm>
#include <cstdio>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "access/limits.hpp"
#include "cli.hpp"
#include "client.hpp"
#include "cluster/client/json.hpp"
#include "cluster/client/listings.hpp"
#include "cluster/rules.hpp"
#include "grant_warning.hpp"
#include "listing.hpp"
#include "operating/amounts.hpp"
#include "operating/change_output.hpp"
#include "operating/kept_reservations.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

struct TeamCommand : ListOptions {
  std::string name;
  TeamOptions team;
  std::optional<std::string> limit;
  std::optional<std::string> guarantee;
  std::string addresses;
  std::optional<std::string> class_max;
  std::optional<std::string> outranks_others;
  RemoveTeamOptions removal;
  WaitOption wait;
};

Result<TeamOptions> team_options_of(const TeamCommand& options) {
  TeamOptions team = options.team;
  auto read = read_amounts(options.limit, "--limit", team.limit);
  if (read) read = read_amounts(options.guarantee, "--guarantee", team.guarantee);
  if (read) read = read_class_max(options.class_max, team.class_max);
  if (!read) return read.error();
  if (const auto& word = options.outranks_others) {
    if (*word != "true" && *word != "false")
      return Error{Errc::invalid_argument, "--outrank-others: write true or false, not " + *word};
    team.outranks_others = *word == "true";
  }
  if (options.addresses.empty()) return team;
  const auto addresses = parse_endpoints(options.addresses);
  if (!addresses) return addresses.error();
  team.addresses = *addresses;
  return team;
}

// An invitation makes a local user, which ends the sessions that a login provider gave that name.
void report_ended_sign_ons(const Client& client, const TeamInfo& team,
                           const std::vector<TokenInfo>& before) {
  const auto after = client.access_api().list_tokens().get();
  if (!after) return;
  for (const TeamMember& member : team.members) {
    const auto has_ended = [&](const TokenInfo& token) {
      return token.principal == member.name &&
             std::ranges::count(*after, token.id, &TokenInfo::id) == 0;
    };
    if (member.invitation.empty() || std::ranges::none_of(before, has_ended)) continue;
    complain("the invitation makes " + member.name +
             " a local user, and has ended the single sign-on of that name; if that is the same "
             "person, `cluster join-tokens remove` allows it again and keeps the membership");
  }
}

int cmd_create_team(const TeamCommand& options) {
  const auto settings = team_options_of(options);
  if (!settings) return fail(settings.error());
  const auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  Result<std::vector<TokenInfo>> tokens = std::vector<TokenInfo>();
  if (!settings->members.empty()) tokens = (*client)->access_api().list_tokens().get();
  const auto team = (*client)->project_api().create_team(options.name, *settings).get();
  if (!team) return fail(team.error());
  if (tokens && !tokens->empty()) report_ended_sign_ons(**client, *team, *tokens);
  warn_of_grant(settings->rights, true);
  if (options.json) {
    std::puts(record_to_json(*team, 2).c_str());
    return 0;
  }
  const auto project = (*client)->project_api().get(team->project).get();
  fmt::print("team {} has the project {} and the role {}\n",
             project && !project->team.empty() ? project->team : team->project, team->project,
             team->role);
  if (settings->limit || settings->guarantee || settings->class_max) {
    if (const auto role = (*client)->role_api().get(team->role).get())
      print(quotas_of({*role}), false);
  }
  for (const TeamMember& member : team->members) {
    if (member.invitation.empty()) {
      const bool is_user = member.name.find_first_of(":@") == std::string::npos;
      fmt::print(
          "{} is a member{}\n", member.name,
          is_user ? "; this user exists, so a new login needs `cluster join-tokens create user " +
                        member.name + "`"
                  : "");
    } else {
      fmt::print("{} is invited for {}: cluster login {}\n", member.name,
                 to_text(settings->lifetime), member.invitation);
    }
  }
  return 0;
}

void report_team_state(const TeamStatus& team) {
  const std::string remove = "`cluster teams remove " + team.name;
  if (team.state == TeamState::removed) {
    complain("team " + team.name + " keeps its data and its name; " + remove +
             " --volumes` deletes them");
  } else if (team.state != TeamState::active) {
    complain("the removal of team " + team.name + " is not complete; " + remove +
             (team.state == TeamState::deleting ? " --volumes" : "") + "` continues it");
  }
}

int cmd_teams(const Client& client, const TeamCommand& options) {
  const auto teams = client.project_api().list_teams().get();
  if (!teams) return fail(teams.error());
  if (options.json) {
    std::puts(record_to_json(*teams, 2).c_str());
  } else {
    print(list_of(*teams), false);
  }
  return 0;
}

int cmd_show_team(const Client& client, const TeamCommand& options) {
  const auto team = client.project_api().get_team(options.name).get();
  if (!team) return fail(team.error());
  if (options.json) {
    std::puts(record_to_json(*team, 2).c_str());
    return 0;
  }
  print(list_of(std::vector{*team}), false);
  std::puts("");
  print(quotas_of({team->quota}), false);
  if (team->outranks_others) std::puts("its classes and priorities count against other teams");
  std::puts("");
  print(list_of(team->members, wall_now()), false);
  std::puts("");
  print_team_shares(team->shares);
  std::fflush(stdout);
  report_team_state(*team);
  return 0;
}

// Others may use what the team's role has stored outside its projects.
void report_data_outside_team(const Client& client, const std::string& role) {
  if (const auto list = client.volume_api().list().get()) {
    for (const auto& volume : list->volumes) {
      if (rules::is_role_within(volume.role, role))
        complain("the volume " + volume.name + " stays; `cluster volumes remove` deletes it");
    }
  }
  if (const auto secrets = client.secret_api().list().get()) {
    for (const auto& secret : *secrets) {
      if (secret.name.starts_with(role + "/"))
        complain("the secret " + secret.name + " stays; `cluster secrets remove` deletes it");
    }
  }
}

// The grace period of a task may be long, so a removal says what it waits for.
void report_tasks_of_team(const Client& client, const std::string& role) {
  auto tasks = client.task_api().list({.open_only = true}).get();
  if (!tasks) return;
  std::erase_if(*tasks,
                [&](const TaskInfo& task) { return !rules::is_role_within(task.role, role); });
  if (tasks->empty()) return;
  complain("a removal stops and waits for task " + tasks->front().id +
           (tasks->size() > 1 ? fmt::format(" and {} more", tasks->size() - 1) : ""));
}

int cmd_remove_team(const Client& client, const TeamCommand& options) {
  const auto before = client.project_api().get_team(options.name).get();
  if (!before) return fail(before.error());
  report_tasks_of_team(client.with_project({}), before->role);
  const auto done = client.with({.timeout = options.wait.limit})
                        .project_api()
                        .remove_team(options.name, options.removal)
                        .get();
  if (!done) return fail(done.error());
  report_kept_reservations(client, before->role);
  if (options.removal.volumes) report_data_outside_team(client.with_project({}), before->role);
  if (const auto left = client.project_api().get_team(options.name).get()) report_team_state(*left);
  if (options.json) return print_removed_name(before->name);
  fmt::print("removed team {}\n", before->name);
  return 0;
}

void add_team_creation(const CliCommand& teams, const std::shared_ptr<TeamCommand>& options) {
  const CliCommand create = teams.add("create", "Create a team, add members, or change its quota",
                                      [options] { return cmd_create_team(*options); });
  TeamOptions& team = options->team;
  create.option("name", options->name, "The name of the team's project").not_empty().required();
  create.option("--role", team.role, "The role that has the quota; default: the team's name")
      .not_empty();
  create
      .option("--limit", options->limit,
              "The role's limit: 'cpus:8;mem:16GiB;disk:100GiB', or none")
      .not_empty();
  create.option("--guarantee", options->guarantee, "The role's guarantee, or none").not_empty();
  create
      .option("--class-max", options->class_max,
              "The highest class of its jobs: best-effort, batch, production, or none")
      .suggests({"production", "batch", "best-effort", "none"})
      .not_empty();
  create
      .option("--outrank-others", options->outranks_others,
              "true: its classes and priorities also count against other teams")
      .suggests({"true", "false"})
      .not_empty();
  create
      .option("--default-resources", team.default_resources,
              "For tasks that request none: 'cpus:0.5;mem:256MiB', or none")
      .not_empty();
  const CliOption member =
      create.option("--member", team.members, "A user, or group:NAME; may be repeated")
          .one_at_a_time();
  create
      .option("--rights", team.rights,
              "A permission of these members; may be repeated; default: developer")
      .one_at_a_time()
      .needs(member);
  create
      .duration("--for", team.lifetime, "How long invitations are valid",
                {.least = std::chrono::seconds(1)})
      .needs(member);
  create
      .option("--address", options->addresses,
              "HOST:PORT,... at which members reach masters; default: the masters' addresses")
      .needs(member);
  create.json(options->json);
  add_client(create, options->client);
}

}  // namespace

void add_teams(CliCommand program) {
  const auto options = std::make_shared<TeamCommand>();
  const auto run = [options](decltype(&cmd_teams) command) {
    return [options, command] {
      auto client = CliClient::open(options->client);
      return client ? command(**client, *options) : fail(client.error());
    };
  };
  const auto describe = [options](CliCommand command) {
    command.json(options->json);
    add_client(command, options->client);
  };
  const CliCommand teams = program.add_kind(
      "teams", "List teams: members who share projects and a quota", run(cmd_teams), describe);
  const CliCommand show =
      teams.add("show", "Show a team's projects, quota, usage and members", run(cmd_show_team));
  add_team_creation(teams, options);
  const CliCommand remove = teams.add(
      "remove", "End a team's access and its work, and keep its data", run(cmd_remove_team));
  remove.flag("--volumes", options->removal.volumes,
              "Also delete its volumes, secrets and ended jobs, and free its name");
  remove.flag("--backups", options->removal.backups,
              "With --volumes: also delete their scheduled backups");
  remove.option("--id", options->removal.id, "Remove it only if it has this id").not_empty();
  remove.wait(options->wait, "It always waits for its tasks to end; a duration limits that");
  for (const CliCommand& command : {show, remove}) {
    command.option("name", options->name, "The team's name").not_empty().required();
    describe(command);
  }
  teams.footer(
      "Examples:\n"
      "  cluster teams create shop --limit 'cpus:8;mem:16GiB;disk:100GiB' --member alice\n"
      "  cluster teams create shop --member bob     # adds a member\n"
      "  cluster teams show shop\n"
      "  cluster rights remove bob --project shop   # removes a member\n"
      "  cluster teams remove shop --volumes");
}

}  // namespace cluster::app
