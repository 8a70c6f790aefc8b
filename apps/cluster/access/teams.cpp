// `cluster teams create`: sets up a project with its quota and its members.
#include <fmt/format.h>

#include <cstdio>
#include <memory>
#include <optional>

#include "cli.hpp"
#include "client.hpp"
#include "cluster/client/json.hpp"
#include "operating/amounts.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

struct TeamCommand : ListOptions {
  std::string name;
  TeamOptions team;
  std::optional<std::string> limit;
  std::optional<std::string> guarantee;
  std::string addresses;
};

Result<TeamOptions> team_options_of(const TeamCommand& options) {
  TeamOptions team = options.team;
  auto read = read_amounts(options.limit, "--limit", team.limit);
  if (read) read = read_amounts(options.guarantee, "--guarantee", team.guarantee);
  if (!read) return read.error();
  if (options.addresses.empty()) return team;
  const auto addresses = parse_endpoints(options.addresses);
  if (!addresses) return addresses.error();
  team.addresses = *addresses;
  return team;
}

int cmd_create_team(const TeamCommand& options) {
  const auto settings = team_options_of(options);
  if (!settings) return fail(settings.error());
  const auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  const auto team = (*client)->create_team(options.name, *settings).get();
  if (!team) return fail(team.error());
  if (options.json) {
    std::puts(record_to_json(*team, 2).c_str());
    return 0;
  }
  fmt::print("team {0} has the project {0} and the role {1}\n", team->project, team->role);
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

}  // namespace

void add_teams(CliCommand program) {
  const auto options = std::make_shared<TeamCommand>();
  const CliCommand teams = program.add("teams", "Set up a team: project, quota and invitations");
  teams.explain_extra_argument(
      "; `cluster projects`, `cluster quota` and `cluster rights` list and remove a team's parts");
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
  teams.footer(
      "Examples:\n"
      "  cluster teams create shop --limit 'cpus:8;mem:16GiB;disk:100GiB' --member alice\n"
      "  cluster teams create shop --member bob     # adds a member\n"
      "  cluster rights --project shop              # lists the members\n"
      "  cluster rights remove bob --project shop");
}

}  // namespace cluster::app
