#include "volumes/backups.hpp"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <map>
#include <ranges>
#include <set>
#include <utility>

#include "agentlib/volumes/volume_names.hpp"
#include "base/bytes/compression.hpp"
#include "tasks/task_finder.hpp"
#include "tasks/usage_table.hpp"
#include "volumes/backup_store.hpp"
#include "volumes/copies.hpp"

namespace cluster::app {
namespace {

struct VolumeBackupOptions {
  std::string name;   // A volume, a service or an instance.
  std::string place;  // See backup_store.hpp.
  std::vector<std::string> command;
  bool force = false;
  bool snapshot = false;
  std::uint32_t keep = 0;  // 0: all.
  std::string at;          // The time in the names of the files to restore; empty: the latest.
};

// Each file of a backup is made from one part, and is restored to it.
struct BackupPart {
  std::string name;  // "db.0.data", or "db.0" for a command.
  VolumePlace volume{};
  std::optional<wire::TaskRow> task{};  // The command runs there.

  std::string title() const { return (task ? "instance " : "volume ") + name; }
  std::string file_at(const std::string& time) const {
    return name + "-" + time + (task ? ".dump" : ".tar.zst");
  }
};
using BackupParts = std::vector<BackupPart>;

// Returns the running instances that `name` means. Those of a service that is not ordered are
// alike, so one of them is enough.
Result<BackupParts> find_instances_to_save(Client& client, const std::string& name) {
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
    parts.push_back({.name = own, .task = *std::move(task)});
  }
  return parts;
}

Result<BackupParts> find_backup_parts(Client& client, const VolumeScope& scope,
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
    if (tasks > 0 && !options.force && !options.snapshot) {
      return Error{Errc::permission,
                   fmt::format("{} the volume {}; --force ends {} for as long as this takes{}",
                               tasks == 1 ? "a running task uses"
                                          : fmt::format("{} running tasks use", tasks),
                               place.row.name, tasks == 1 ? "it" : "them", other_way)};
    }
    parts.push_back({.name = place.row.name, .volume = place});
  }
  return parts;
}

Result<void> check_backup_place(const BackupParts& parts, const VolumeBackupOptions& options) {
  const bool is_for_directory = parts.size() > 1 || options.keep > 0 || !options.at.empty();
  if (!is_for_directory || holds_backups(options.place)) return {};
  return Error{
      Errc::invalid_argument,
      fmt::format("{} is for one file; name a directory, or an address that ends in a slash",
                  options.place)};
}

StartCommand starter_of(Client& client, const BackupPart& part, const VolumeBackupOptions& options,
                        wire::ExecKind kind) {
  return [&client, &part, &options, kind](const ExecFiles& files) {
    if (part.task) return ExecRun::start(client, *part.task, {.arguments = options.command}, files);
    std::vector<std::string> arguments{part.volume.row.name};
    if (options.force) arguments.emplace_back("force");
    auto run = start_at(client, part.volume.agent, kind, arguments, files);
    // The agent also lists a volume whose directory was lost.
    const bool is_lost =
        !run && run.error().code == Errc::not_found && kind == wire::ExecKind::write_volume;
    if (!is_lost) return run;
    return start_at(client, part.volume.agent, wire::ExecKind::create_volume, arguments, files);
  };
}

// Returns the times of the backups among these files that have all parts.
std::set<std::string> times_of_backups(const std::vector<std::string>& files,
                                       const BackupParts& parts) {
  const std::size_t length = agentlib::time_in_names().size();
  const std::set<std::string> all(files.begin(), files.end());
  std::set<std::string> times;
  for (const std::string& file : all) {
    const std::string time =
        file.substr(std::min(parts.front().name.size() + 1, file.size()), length);
    const auto is_there = [&](const BackupPart& part) { return all.contains(part.file_at(time)); };
    const bool is_time =
        time.size() == length && time.find_first_not_of("0123456789TZ") == time.npos;
    if (is_time && std::ranges::all_of(parts, is_there)) times.insert(time);
  }
  return times;
}

// Removes what is older than the latest complete backups that are to be kept.
Result<void> remove_old_backups(const BackupParts& parts, const VolumeBackupOptions& options) {
  const auto files = list_backups(options.place);
  if (!files) return files.error();
  const std::set<std::string> complete = times_of_backups(*files, parts);
  if (complete.size() < options.keep) return {};
  const std::string oldest_kept = *std::prev(complete.end(), options.keep);
  for (const BackupPart& part : parts) {
    for (const std::string& time : times_of_backups(*files, {part})) {
      if (time >= oldest_kept) break;
      const std::string place = place_within(options.place, part.file_at(time));
      if (auto removed = remove_backup(place); !removed) return removed;
      std::printf("removed %s\n", place.c_str());
    }
  }
  return {};
}

Result<void> save_part(Client& client, const BackupPart& part, const VolumeBackupOptions& options,
                       const std::string& place) {
  auto sink = create_backup(place);
  if (!sink) return std::move(sink).error();
  auto source =
      CommandOutput::start("the backup of " + part.title(),
                           starter_of(client, part, options, wire::ExecKind::read_volume));
  if (!source) return std::move(source).error();
  const auto size = pass_on(**source, **sink);
  if (!size && place != "-") complain(place + " was not written");
  if (!size) return size.error();
  if (place == "-") return {};
  std::printf("wrote %s to %s, %s\n", part.title().c_str(), place.c_str(),
              bytes_text(static_cast<double>(*size)).c_str());
  std::fflush(stdout);
  return {};
}

int cmd_back_up_volumes(const VolumeScope& scope, const VolumeBackupOptions& options) {
  auto client = Client::open(scope.client);
  if (!client) return fail(client.error());
  auto parts =
      find_backup_parts(**client, scope, options, ", and --snapshot stops only for a moment");
  if (!parts) return fail(parts.error());
  if (auto checked = check_backup_place(*parts, options); !checked) return fail(checked.error());
  const bool is_directory = holds_backups(options.place);
  // A wrong place is noticed before any task is stopped for it.
  if (is_directory) {
    if (const auto files = list_backups(options.place); !files) return fail(files.error());
  }
  const std::string time = agentlib::time_in_names();
  std::vector<VolumePlace> snapshots;
  if (options.snapshot && options.command.empty()) {
    for (const BackupPart& part : *parts) snapshots.push_back(part.volume);
    auto taken = take_snapshots(**client, snapshots, ".backup-" + time);
    if (!taken) return fail(taken.error());
    snapshots = *std::move(taken);
    for (std::size_t i = 0; i < parts->size(); ++i) (*parts)[i].volume = snapshots[i];
  }
  Result<void> done;
  for (const BackupPart& part : *parts) {
    const std::string place =
        is_directory ? place_within(options.place, part.file_at(time)) : options.place;
    if (done) done = save_part(**client, part, options, place);
  }
  remove_snapshots(**client, snapshots);
  if (done && options.keep > 0) done = remove_old_backups(*parts, options);
  return done ? 0 : fail(done.error());
}

// Returns the place of each part's file.
Result<std::vector<std::string>> find_backup_files(const BackupParts& parts,
                                                   const VolumeBackupOptions& options) {
  if (!holds_backups(options.place)) return std::vector{options.place};
  const auto files = list_backups(options.place);
  if (!files) return files.error();
  const std::set<std::string> times = times_of_backups(*files, parts);
  if (times.empty() || (!options.at.empty() && !times.contains(options.at))) {
    return Error{
        Errc::not_found,
        fmt::format("{} has no complete backup of {}{}", options.place, options.name,
                    times.empty() ? "; its files have names like " + parts.front().file_at("TIME")
                                  : " at " + options.at + "; the latest is " + *times.rbegin())};
  }
  std::vector<std::string> places;
  for (const BackupPart& part : parts) {
    places.push_back(place_within(options.place,
                                  part.file_at(options.at.empty() ? *times.rbegin() : options.at)));
  }
  return places;
}

// Returns what is wrong with the file, or "".
std::string problem_of_archive(int file) {
  char head[4] = {};
  const ssize_t size = ::pread(file, head, sizeof head, 0);
  if (size < 0 && errno == ESPIPE) return {};  // The agent will see.
  if (size < 0) return std::strerror(errno);
  const bool is_archive = is_compressed({head, static_cast<std::size_t>(size)});
  return is_archive ? "" : "it is no tar archive that is compressed with zstd";
}

Result<std::unique_ptr<StreamSource>> open_part(const BackupPart& part, const std::string& place) {
  auto source = open_backup(place);
  const std::string problem = source && !part.task ? problem_of_archive((*source)->file()) : "";
  if (problem.empty()) return source;
  return Error{Errc::invalid_argument, fmt::format("cannot use {}: {}", place, problem)};
}

int cmd_restore_volumes(const VolumeScope& scope, const VolumeBackupOptions& options) {
  auto client = Client::open(scope.client);
  if (!client) return fail(client.error());
  const auto parts = find_backup_parts(**client, scope, options, "");
  if (!parts) return fail(parts.error());
  if (auto checked = check_backup_place(*parts, options); !checked) return fail(checked.error());
  const auto places = find_backup_files(*parts, options);
  if (!places) return fail(places.error());
  auto source = open_part(parts->front(), places->front());
  if (!source) return fail(source.error());
  // All instances end before the first is restored, or it would learn the newer data from them.
  std::vector<std::unique_ptr<StreamSink>> sinks;
  for (const BackupPart& part : *parts) {
    auto sink =
        CommandInput::start("the restore of " + part.title(),
                            starter_of(**client, part, options, wire::ExecKind::write_volume));
    if (!sink) return fail(sink.error());
    sinks.push_back(*std::move(sink));
  }
  for (std::size_t i = 0; i < parts->size(); ++i) {
    const BackupPart& part = (*parts)[i];
    if (i > 0) source = open_part(part, (*places)[i]);
    const auto passed = source ? pass_on(**source, *sinks[i]) : source.error();
    if (!passed) {
      const bool is_unchanged = !part.task && passed.error().code != Errc::unreachable;
      if (is_unchanged) complain(part.title() + " is unchanged");
      return fail(passed.error());
    }
    std::printf("restored %s%s\n", part.title().c_str(),
                part.task ? "" : (" on " + part.volume.agent.hostname).c_str());
    std::fflush(stdout);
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
    force = command.flag("--force", options->force,
                         "End the tasks that use it; those of services start again afterwards");
    add_client(command, scope->client);
    return command;
  };
  const CliCommand backup =
      add("backup", "Write volumes, or a command's output, to files or S3", cmd_back_up_volumes,
          "A new file, a directory, s3://BUCKET/PATH/, or - for the standard output",
          "After --: runs in each instance, and its output is the backup");
  backup
      .flag("--snapshot", options->snapshot, "Save a snapshot; tasks only stand still for a moment")
      .excludes(force);
  backup.number("--keep", options->keep,
                "Then remove all but the latest N backups in the directory", 1);
  backup.footer(
      "Examples:\n"
      "  cluster volumes backup --snapshot --keep 7 db /srv/backups/\n"
      "  cluster volumes backup db.0 s3://backups/db/ -- pg_dumpall --clean\n"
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
      "  cluster volumes restore db.0 s3://backups/db/ --at 20260131T020000Z -- psql\n\n"
      "The data before stays on the machine as a volume of its own, until `cluster volumes\n"
      "--remove` deletes it.");
}

}  // namespace cluster::app
