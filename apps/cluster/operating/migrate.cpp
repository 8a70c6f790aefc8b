// `cluster migrate`, `cluster migrations` and `cluster export`.
#include <fmt/format.h>

#include <algorithm>
#include <atomic>
#include <cstdio>
#include <cstdlib>
#include <memory>
#include <stop_token>
#include <string>
#include <vector>

#include "cli.hpp"
#include "client.hpp"
#include "cluster/client/json.hpp"
#include "cluster/migration.hpp"
#include "jobs/progress.hpp"
#include "listing.hpp"
#include "show.hpp"
#include "signals.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

struct MigrateCommand {
  ConnectOptions client;
  std::string project;
  std::string to;
  std::string until = "finish";
  WaitOption wait;
  bool plan = false;
  bool abort = false;
  bool take_over = false;
  bool force = false;
  bool json = false;
};

// The source's token, certificates and address never apply to the target.
Result<std::unique_ptr<CliClient>> open_migration_target(const MigrateCommand& options) {
  if (options.to.empty()) {
    if (options.abort || options.take_over) return std::unique_ptr<CliClient>();
    return Error{Errc::invalid_argument,
                 "--to is required; `cluster context list` shows the targets"};
  }
  ConnectOptions target;
  target.timeout = options.client.timeout;
  (options.to.find('/') == std::string::npos ? target.context : target.directory) = options.to;
  auto found = find_cluster(target);
  if (!found) return Error{found.error().code, "--to: " + found.error().context};
  return CliClient::open(*std::move(found), target.timeout);
}

Stream<MigrationEvent> start_migration(const Client& source, const Client* target,
                                       const MigrateCommand& options) {
  if (options.take_over) return source.migration_api().take_over(options.project);
  if (target == nullptr) return source.migration_api().abort(options.project, "", {options.force});
  if (options.abort)
    return abort_project_migration(source, *target, options.project, {options.force});
  const auto& steps = Words<MigrationStep>::all;
  const auto until =
      std::ranges::find(steps, options.plan ? "plan" : options.until) - steps.begin();
  return migrate_project(source, *target, options.project,
                         {static_cast<MigrationStep>(until), options.force});
}

// An interrupted step may have begun the next one.
std::string whereabouts_after(MigrationStep step, bool is_interrupted) {
  if (step >= MigrationStep::stop && step <= MigrationStep::release) return "the project is down; ";
  const bool is_at_edge = step == MigrationStep::drain || step == MigrationStep::start;
  return is_interrupted && is_at_edge ? "the project may be down; " : "";
}

void report_interruption(MigrationStep step) {
  complain(whereabouts_after(step, true) + "the migration rests until you repeat the command");
}

int cmd_migrate(const MigrateCommand& options) {
  std::atomic<MigrationStep> step{MigrationStep::plan};
  // The clusters have the whole progress, so a signal needs no cleanup.
  const InterruptionNotice notice([&] { report_interruption(step); });
  const auto target = open_migration_target(options);
  if (!target) return fail(target.error());
  const auto source = CliClient::open(options.client);
  if (!source) return fail(source.error());
  const WaitLimit limited(**source, options.wait.limit);
  auto events = start_migration(limited.client(), target->get(), options);
  for (;;) {
    const auto next = events.next().get();
    if (!next && (next.error().code == Errc::cancelled || next.error().code == Errc::timed_out))
      report_interruption(step);
    if (!next) return limited.fail(next.error());
    if (!*next) break;
    const MigrationEvent& event = **next;
    step = event.step;
    const std::string line = fmt::format("{}: {}{}", options.abort ? "abort" : word_of(event.step),
                                         event.is_warning ? "warning: " : "", event.text);
    fmt::print("{}\n", options.json ? record_to_json(event) : for_terminal(line));
    std::fflush(stdout);
  }
  if (options.until != "plan" && options.until != "finish")
    complain(whereabouts_after(step, false) +
             "repeat the command without --until to continue, or with --abort");
  return 0;
}

Result<Listing> list_migrations(const Client& client) {
  const auto migrations = client.migration_api().list().get();
  if (!migrations) return migrations.error();
  Listing list({{"project", "PROJECT"},
                {"id", ""},
                {"state", "STATE"},
                {"peer", "OTHER CLUSTER"},
                {"by", "BY"},
                {"changed_at", "SINCE"}});
  for (const MigrationInfo& one : *migrations) {
    list.add({one.project, one.id, std::string(word_of(one.state)), one.peer, one.by,
              Cell(utc_text(one.changed_at), age_text(wall_now() - one.changed_at))});
  }
  return list;
}

int cmd_migrations(const ListOptions& options) {
  const auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  const auto list = list_migrations(**client);
  if (!list) return fail(list.error());
  print(*list, options.json);
  return 0;
}

struct ExportCommand : ListOptions {
  std::string project;
  std::string directory;
};

int cmd_export(const ExportCommand& options) {
  const auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  const std::string& directory = options.directory.empty() ? options.project : options.directory;
  const auto exported =
      (*client)->migration_api().export_project(options.project, {directory}).get();
  if (!exported) return fail(exported.error());
  if (options.json) {
    fmt::print("{}\n", record_to_json(*exported, 2));
    return 0;
  }
  for (const std::string& warning : exported->warnings) complain("warning: " + warning);
  if (exported->files.empty()) complain("the project has neither services nor schedules");
  for (const auto& [name, text] : exported->files) fmt::print("{}/{}\n", directory, name);
  return 0;
}

}  // namespace

void add_migrate(CliCommand program) {
  const auto options = std::make_shared<MigrateCommand>();
  const CliCommand command =
      program.add("migrate", "Move a project with its data to another cluster",
                  [options] { return cmd_migrate(*options); });
  command.option("name", options->project, "The project's name").not_empty().required();
  const CliOption to =
      command
          .option("--to", options->to,
                  "The target's context, or with a slash the directory of its `cluster up`")
          .not_empty()
          .completes({Names::contexts});
  const auto& steps = Words<MigrationStep>::all;
  const CliOption until = command.option("--until", options->until, "End after this step")
                              .one_of(std::vector<std::string>(steps.begin(), steps.end()));
  const CliOption plan =
      command.flag("--plan", options->plan, "Only check both clusters and show the plan")
          .excludes(until);
  const CliOption abort =
      command.flag("--abort", options->abort, "Let the project run in the source again")
          .excludes(until)
          .excludes(plan);
  command
      .flag("--take-over", options->take_over,
            "In the target: start the copied project, because its source is lost")
      .excludes(to)
      .excludes(until)
      .excludes(plan)
      .excludes(abort);
  command.flag("--force", options->force,
               "Accept the plan's risks; with --abort, give up the target's writes");
  command.wait(options->wait, "It always waits; a duration limits that");
  command.json(options->json);
  add_client(command, options->client);
  command.footer(
      "Examples:\n"
      "  cluster migrate shop --to us --plan\n"
      "  cluster migrate shop --to us --until copy   # the project keeps running\n"
      "  cluster migrate shop --to us\n"
      "  cluster migrate shop --to us --abort\n"
      "  cluster migrate shop --context us --take-over\n\n"
      "Repeat an interrupted command on any machine. docs/operations/migration.md describes the "
      "steps.");
}

void add_migrations(CliCommand program) {
  const CliCommand migrations = add_list(
      program, "migrations", "List the migrations from and to this cluster", cmd_migrations);
  add_show(migrations, {.noun = "migration", .keys = {"id", "project"}},
           [](const Client& client, const std::string&) -> Result<std::string> {
             const auto list = list_migrations(client);
             if (!list) return list.error();
             return list->json();
           });
}

void add_project_export(CliCommand program) {
  const auto options = std::make_shared<ExportCommand>();
  const CliCommand command =
      program.add("export", "Write a project's services and schedules as job files",
                  [options] { return cmd_export(*options); });
  command.option("name", options->project, "The project's name").not_empty().required();
  command.option("directory", options->directory, "A new or empty one; default: the project's name")
      .not_empty();
  command.json(options->json);
  add_client(command, options->client);
  command.footer("Examples:\n  cluster export shop\n  cluster deploy --context us shop/");
}

}  // namespace cluster::app
