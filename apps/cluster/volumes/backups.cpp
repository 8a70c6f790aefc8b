#include "volumes/backups.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cstdio>
#include <map>
#include <set>
#include <thread>
#include <utility>

#include "backups/backups.hpp"
#include "tasks/task_finder.hpp"
#include "tasks/usage_table.hpp"
#include "volumes/copies.hpp"
#include "wire/service_messages.hpp"

namespace cluster::app {
namespace {

struct VolumeBackupOptions : backups::Request {
  std::string name;  // A volume, a service or an instance.
};

using BackupParts = std::vector<backups::Part>;

// Returns the running instances that `name` means. Those of a service that is not ordered are
// alike, so one of them is enough.
Result<BackupParts> find_instances_to_save(CliClient& client, const std::string& name) {
  const auto instances = client.ask<wire::InstanceRows>(wire::GetInstances{});
  if (!instances) return instances.error();
  std::map<std::string, std::string> tasks;
  for (const wire::InstanceRow& row : instances->rows) {
    const std::string own = row.index ? fmt::format("{}.{}", row.service, *row.index) : row.service;
    if (row.service == name || own == name) tasks.emplace(own, row.task);
  }
  if (tasks.empty()) {
    return Error{
        Errc::not_found,
        fmt::format(
            "no instance of '{}' runs; with a command, name a service (db) or an instance (db.0)",
            name)};
  }
  const auto users = find_users(client);
  if (!users) return users.error();
  for (const VolumeUser& user : *users) {
    const std::string own = fmt::format("{}.{}", user.service, user.home.instance);
    if (user.service != name || !user.is_needed || tasks.contains(name) || tasks.contains(own))
      continue;
    return Error{Errc::unreachable,
                 fmt::format("instance {} does not run; `cluster why {}` says why", own, name)};
  }
  BackupParts parts;
  for (const auto& [own, id] : tasks) {
    auto task = find_task(client, id);
    if (!task) return std::move(task).error();
    parts.push_back({.name = own,
                     .agent = task->agent_endpoint,
                     .hostname = "the agent of " + own,
                     .framework = task->key.framework,
                     .task = task->key.task});
  }
  return parts;
}

Result<BackupParts> find_backup_parts(CliClient& client, const VolumeScope& scope,
                                      const VolumeBackupOptions& options, const char* other_way) {
  if (!options.command.empty()) return find_instances_to_save(client, options.name);
  const auto known = learn_volumes(client);
  if (!known) return known.error();
  const auto places = find_volumes(*known, scope.agent, options.name);
  if (!places) return places.error();
  BackupParts parts;
  for (const VolumePlace& place : *places) {
    if (auto local = check_local(place); !local) return std::move(local).error();
    const std::uint32_t tasks = place.row.tasks;
    if (tasks > 0 && !options.stops_tasks && !options.snapshot) {
      return Error{Errc::permission,
                   fmt::format("{} the volume {}; --force ends {} for as long as this takes{}",
                               tasks == 1 ? "a running task uses"
                                          : fmt::format("{} running tasks use", tasks),
                               place.row.name, tasks == 1 ? "it" : "them", other_way)};
    }
    parts.push_back(part_of(place));
  }
  return parts;
}

int cmd_back_up_volumes(const VolumeScope& scope, VolumeBackupOptions options) {
  auto client = CliClient::open(scope.client);
  if (!client) return fail(client.error());
  auto parts = find_backup_parts(**client, scope, options, ", and --snapshot only pauses");
  if (!parts) return fail(parts.error());
  options.parts = *std::move(parts);
  backups::Agents agents((*client)->admin(), terminal_observer());
  const auto done = backups::back_up(
      agents, options, [](const backups::Part& part, const std::string& place, std::uint64_t size) {
        std::printf("wrote %s to %s, %s\n", part.title().c_str(), place.c_str(),
                    bytes_text(static_cast<double>(size)).c_str());
      });
  return done ? 0 : fail(done.error());
}

// Returns true if the masters reject this volume. Its agent may take some seconds to report it.
bool is_rejected_soon(CliClient& client, const VolumePlace& place) {
  for (int attempt = 0; attempt < 25; ++attempt) {
    const auto users = find_users(client);
    const VolumeUser* user = users ? find_user(*users, place.row.name, place.agent.id) : nullptr;
    if (user == nullptr || !user->home.problem.empty()) return user != nullptr;
    std::this_thread::sleep_for(std::chrono::milliseconds(200));
  }
  return false;
}

// A new disk lacks the identities of its volumes, so the masters must be told to use what was
// restored there. That concerns all volumes of an instance.
Result<void> adopt_restored_volumes(CliClient& client, const BackupParts& parts) {
  const auto known = learn_volumes(client);
  if (!known) return known.error();
  std::set<std::string> instances;
  for (const backups::Part& part : parts) {
    const auto place = find_volume(*known, "", part.name);
    if (!place || !place->user || place->agent.endpoint != part.agent) continue;
    const VolumeHome& home = place->user->home;
    const bool is_unknown = place->row.generation == 0 && !home.id.empty();
    if (!is_unknown || !instances.insert(part.instance).second) continue;
    if (!is_rejected_soon(client, *place)) continue;
    const bool is_whole = std::ranges::all_of(known->users, [&](const VolumeUser& user) {
      return user.service != place->user->service || user.home.instance != home.instance ||
             std::ranges::count(parts, user.home.volume, &backups::Part::name) > 0;
    });
    if (!is_whole) {
      complain(
          fmt::format("instance {} waits until you restore all its volumes, or run `cluster "
                      "volumes use {} --on {}`",
                      part.instance, part.name, home.agent));
      continue;
    }
    wire::ChangeServiceRequest request{
        .name = place->user->service,
        .action = wire::ServiceAction::use_volume,
        .volume = {
            .instance = home.instance, .volume = home.volume, .generation = home.generation}};
    request.volume.agent = home.agent;
    if (const auto done = ask_when_able<wire::Done>(client, request); !done) return done.error();
  }
  return {};
}

int cmd_restore_volumes(const VolumeScope& scope, VolumeBackupOptions options) {
  auto client = CliClient::open(scope.client);
  if (!client) return fail(client.error());
  auto parts = find_backup_parts(**client, scope, options, "");
  if (!parts) return fail(parts.error());
  options.parts = *std::move(parts);
  bool has_errors = false;
  backups::Observer observer = terminal_observer();
  observer.on_output = [&has_errors, print = observer.on_output](ByteView output, ByteView error) {
    has_errors = has_errors || !error.empty();
    print(output, error);
  };
  backups::Agents agents((*client)->admin(), observer);
  if (auto done = backups::restore(agents, options); !done) return fail(done.error());
  if (options.command.empty()) {
    const auto adopted = adopt_restored_volumes(**client, options.parts);
    if (!adopted)
      observer.on_warning("check with `cluster why` that the instances start: " +
                          adopted.error().context);
  } else if (has_errors) {
    observer.on_warning(
        "the command has succeeded, but wrote to its standard error; check the data, because tools "
        "such as psql continue after errors");
  }
  return 0;
}

}  // namespace

void add_volume_backups(CliCommand volumes, const std::shared_ptr<VolumeScope>& scope) {
  const auto options = std::make_shared<VolumeBackupOptions>();
  CliOption force(nullptr);
  const auto add = [&](const char* name, const char* help, auto run, const char* file,
                       const char* program) {
    const CliCommand command =
        volumes.add(name, help, [scope, options, run] { return run(*scope, *options); });
    command
        .option("volume", options->name, "A volume, or all of a service (db) or an instance (db.0)")
        .not_empty()
        .required();
    command.option("file", options->place, file).not_empty().required();
    command.option("command", options->command, program);
    command.option("--agent", scope->agent, "The agent that has it, if several have such a volume");
    force = command.flag("--force", options->stops_tasks,
                         "End the tasks that use it; those of services start again afterwards");
    add_client(command, scope->client);
    return command;
  };
  const CliCommand backup =
      add("backup", "Write volumes, or a command's output, to files or S3", cmd_back_up_volumes,
          "A new file, a directory, s3://BUCKET/PATH/, or - for the standard output",
          "After --: runs in each instance, and its output is the backup");
  backup
      .flag("--snapshot", options->snapshot,
            "Save snapshots of one moment; tasks are paused, not stopped")
      .excludes(force);
  backup.number("--keep", options->keep,
                "Then remove all but the latest N backups in the directory", 1);
  backup.footer(
      "Examples:\n"
      "  cluster volumes backup --snapshot --keep 7 db /srv/backups/\n"
      "  cluster volumes backup db.0 s3://backups/db/ -- pg_dump --format=custom shop\n"
      "  cluster volumes backup --force db.0.data - | ssh safe 'cat > db.tar.zst'\n\n"
      "Each volume becomes a tar archive, compressed with zstd. Without --snapshot, no task can "
      "use\n"
      "the volume meanwhile: those that start wait. S3 needs rclone, AWS_ACCESS_KEY_ID and\n"
      "AWS_SECRET_ACCESS_KEY; AWS_ENDPOINT_URL and AWS_REGION choose the server.");
  const CliCommand restore =
      add("restore", "Replace everything in volumes by a backup", cmd_restore_volumes,
          "A file of `cluster volumes backup`, its directory, or - for the standard input",
          "After --: runs in each instance, and reads the backup");
  restore.option("--at", options->at, "The time in the names of the files; default: the latest")
      .not_empty();
  restore.footer(
      "Examples:\n"
      "  cluster volumes restore --force db /srv/backups/\n"
      "  cluster volumes restore db.0 s3://backups/db/ --at 20260131T020000Z -- \\\n"
      "    pg_restore --clean --if-exists --single-transaction --dbname=shop\n\n"
      "All files are verified against their manifests and unpacked before a task is stopped.\n"
      "The data before stays on the machine as a volume of its own, until `cluster volumes\n"
      "--remove` deletes it.");
}

}  // namespace cluster::app
