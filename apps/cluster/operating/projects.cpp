// `cluster projects`: lists, creates, changes and removes projects.
#include <cstdio>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "cli.hpp"
#include "client.hpp"
#include "cluster/client/json.hpp"
#include "cluster/client/listings.hpp"
#include "cluster/project_names.hpp"
#include "listing.hpp"
#include "operating/change_output.hpp"
#include "operating/kept_reservations.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

struct ProjectCommandOptions {
  ConnectOptions client;
  ChangeOptions change;
  std::string name;
  std::string role;
  ProjectChange rules;
  RemoveProjectOptions removal;
  ProjectTransitionOptions transition;
  WaitOption wait;
  bool json = false;
};

int print_project(const Result<ProjectInfo>& project, bool as_json) {
  if (!project) return fail(project.error());
  const Listing list = list_of(std::vector{*project});
  if (as_json) return print_changed_row(list);
  print(list, false);
  return 0;
}

int cmd_projects(const Client& client, const ProjectCommandOptions& options) {
  auto projects = client.project_api().list().get();
  if (!projects) return fail(projects.error());
  if (const std::string& only = options.client.project; !only.empty())
    std::erase_if(*projects, [&](const ProjectInfo& project) { return project.name != only; });
  print(list_of(*projects), options.json);
  return 0;
}

int cmd_show_project(const Client& client, const ProjectCommandOptions& options) {
  return print_project(client.project_api().get(options.name).get(), options.json);
}

int cmd_create_project(const Client& client, const ProjectCommandOptions& options) {
  const ProjectOptions settings{.role = options.role,
                                .allow_from = options.rules.allow,
                                .default_resources = options.rules.default_resources,
                                .backup = options.rules.backup};
  return print_project(client.project_api().create(options.name, settings, options.change).get(),
                       options.json);
}

int cmd_set_project(const Client& client, const ProjectCommandOptions& options) {
  if (options.rules == ProjectChange())
    return fail(
        Error{Errc::invalid_argument,
              "nothing to change; use --allow, --disallow, --default-resources or --backup-every"});
  return print_project(
      client.project_api().change(options.name, options.rules, options.change).get(), options.json);
}

int print_transition(const Result<ProjectTransition>& done, const char* verb, bool as_json) {
  if (!done) return fail(done.error());
  for (const std::string& warning : done->warnings) complain("warning: " + warning);
  if (as_json) {
    std::printf("%s\n", record_to_json(*done, 2).c_str());
    return 0;
  }
  for (const std::string& name : done->changed) std::printf("%s %s\n", verb, name.c_str());
  if (done->changed.empty()) complain(std::string("nothing had to be ") + verb);
  return 0;
}

int cmd_stop_project(const Client& client, const ProjectCommandOptions& options) {
  const Client limited = client.with({.timeout = options.wait.limit});
  return print_transition(limited.project_api().stop(options.name, options.transition).get(),
                          "stopped", options.json);
}

int cmd_start_project(const Client& client, const ProjectCommandOptions& options) {
  const Client limited = client.with({.timeout = options.wait.limit});
  return print_transition(limited.project_api().start(options.name, options.transition).get(),
                          "started", options.json);
}

void report_kept_by_role(const ProjectInfo& project) {
  if (project.role == "*") return;
  complain("role " + project.role + " keeps its grants, and the ended jobs of " + project.name +
           " with their logs and outputs until they expire" +
           (project.team.empty()
                ? ""
                : "; `cluster teams remove " + project.team + "` ends the whole team"));
}

void report_kept_backups(const Client& client, const std::string& project) {
  const auto list = client.volume_api().protection().get();
  if (!list) return;
  for (const VolumeProtection& one : list->volumes) {
    if (project_of_name(one.name) != project) continue;
    if (!one.points.empty())
      complain("the backups of " + one.name + " are kept; `cluster volumes remove-backups " +
               one.name + "` deletes them");
    for (const VolumeBackupLeftover& left : one.leftovers)
      complain("the backup at " + left.place + " could not be deleted: " + one.leftover_problem);
  }
}

std::string reason_of_kept_project(const Client& client, const std::string& name,
                                   const RemoveProjectOptions& removal) {
  if (!removal.volumes)
    return "its volumes and secrets are kept; `cluster projects remove --volumes " + name +
           "` deletes them";
  const auto left = client.with_project(name).volume_api().list().get();
  if (left && !left->volumes.empty())
    return "its external volumes (`keep`) stay; `cluster volumes remove` deletes them";
  return "its name stays reserved for its role, until an operator repeats this while all agents "
         "respond";
}

void report_stranded_tasks(const Client& client, const std::string& project,
                           std::set<std::string>& reported) {
  const auto tasks = client.with_project(project).task_api().list({.stranded_only = true}).get();
  if (!tasks) return;
  for (const TaskInfo& task : *tasks) {
    if (!reported.insert(task.id).second) continue;
    complain("warning: task " + task.id + " may still run until agent " + task.agent + " (" +
             task.hostname + ") returns; use `cluster agents gone " + task.agent +
             "` if its machine is destroyed");
  }
}

int cmd_remove_project(const Client& client, const ProjectCommandOptions& options) {
  const std::string& name = options.name;
  const auto before = client.project_api().get(name).get();
  std::set<std::string> stranded;
  if (before) report_stranded_tasks(client, name, stranded);
  const auto done = client.with({.timeout = options.wait.limit})
                        .project_api()
                        .remove(name, options.removal, options.change)
                        .get();
  // The removal may have waited for the loss of an agent.
  if (before) report_stranded_tasks(client, name, stranded);
  if (!done) return fail(done.error());
  if (before) report_kept_reservations(client, before->role);
  if (before && options.removal.volumes) report_kept_by_role(*before);
  if (options.removal.volumes) report_kept_backups(client, name);
  if (options.json) return print_removed_name(name);
  std::printf("removed project %s\n", name.c_str());
  std::fflush(stdout);
  if (client.project_api().get(name).get())
    complain(reason_of_kept_project(client, name, options.removal));
  return 0;
}

void add_backup_policy(const CliCommand& command, VolumeBackupPolicy& policy) {
  const CliOption every =
      command.duration("--backup-every", policy.every, "Back up its volumes at this interval",
                       {.least = std::chrono::seconds(1)});
  command.number("--backup-keep", policy.keep, "Keep this many backups of each volume", 1)
      .needs(every);
  command
      .option("--backup-to", policy.to, "s3://BUCKET/PATH/ or an agent; default: any other agent")
      .needs(every);
  command
      .option("--backup-secret", policy.credentials_secret,
              "The secret with the credentials for S3")
      .needs(every);
  command.flag("--no-backups", policy.disabled, "Back up only volumes that have their own policy")
      .excludes(every);
}

}  // namespace

void add_projects(CliCommand program) {
  const auto options = std::make_shared<ProjectCommandOptions>();
  const auto run = [options](decltype(&cmd_projects) command) {
    return [options, command] {
      auto client = CliClient::open(options->client);
      return client ? command(**client, *options) : fail(client.error());
    };
  };
  const auto describe = [options](CliCommand command) {
    command.json(options->json);
    add_client(command, options->client);
  };
  const CliCommand projects = program.add_kind(
      "projects", "List projects (namespaces for applications)", run(cmd_projects), describe);
  const CliCommand show = projects.add("show", "Show one project", run(cmd_show_project));
  const CliCommand create = projects.add("create", "Create a project, or bring back a removed one",
                                         run(cmd_create_project));
  const CliCommand set = projects.add(
      "set", "Change its network rules, default resources or backups", run(cmd_set_project));
  const CliCommand stop =
      projects.add("stop", "Stop its services, dependents first, and pause its schedules",
                   run(cmd_stop_project));
  const CliCommand start =
      projects.add("start", "Start its stopped and exited services, and resume its schedules",
                   run(cmd_start_project));
  const CliCommand remove = projects.add(
      "remove", "Stop everything in a project, and keep its data", run(cmd_remove_project));
  create
      .option("--role", options->role,
              "Its role; default: the only one in which you may run tasks, else *")
      .not_empty();
  for (const CliCommand& command : {create, set}) {
    command
        .option("--allow", options->rules.allow, "Let tasks of this project connect; '*': of all")
        .one_at_a_time();
    command
        .option("--default-resources", options->rules.default_resources,
                "For tasks that request none: 'cpus:0.5;mem:256MiB', or none")
        .not_empty();
    add_backup_policy(command, options->rules.backup);
  }
  set.option("--disallow", options->rules.disallow, "Undo --allow").one_at_a_time();
  remove.flag("--volumes", options->removal.volumes, "Also delete its volumes and secrets");
  remove.flag("--backups", options->removal.backups,
              "With --volumes: also delete their scheduled backups");
  remove.wait(options->wait, "It always waits for its tasks to end; a duration limits that");
  for (const CliCommand& command : {create, set, remove})
    add_change_options(command, options->change);
  for (const CliCommand& command : {show, create, set, stop, start, remove}) {
    command.option("name", options->name, "The project's name").not_empty().required();
    describe(command);
  }
  for (const CliCommand& command : {stop, start}) {
    command.option("services", options->transition.services, "Only these services");
    command.wait(options->wait, "It always waits for the services; a duration limits that");
  }
  projects.footer(
      "Examples:\n"
      "  cluster projects create shop\n"
      "  cluster deploy --project shop web.toml\n"
      "  cluster scale shop~web 3                   # or --project shop, or CLUSTER_PROJECT\n"
      "  cluster projects set shop --allow reports\n"
      "  cluster projects remove shop");
}

}  // namespace cluster::app
