// The calls of `Client` that back up and restore volumes. They find the volumes or instances that
// are meant, and src/client/volumes/volume_backups does the rest.
#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>

#include "api/wire/service_messages.hpp"
#include "base/reasons/reasons.hpp"
#include "client/steps/call_host.hpp"
#include "client/tasks/task_finder.hpp"
#include "client/volumes/backup_records.hpp"
#include "client/volumes/keyed_volumes.hpp"
#include "client/volumes/migration_guard.hpp"
#include "client/volumes/volume_backups/backups.hpp"
#include "client/volumes/volume_work.hpp"

namespace cluster::calls {
namespace {

using BackupParts = std::vector<backups::Part>;

// Returns the running instances that `name` means. Those of a service that is not ordered are
// alike, so one of them is enough.
Result<BackupParts> find_instances_to_save(const Call& call, const std::string& name) {
  auto instances = call.ask<wire::InstanceRows>(wire::GetInstances{.service = name}).get();
  if (instances && instances->rows.empty()) {
    const wire::GetInstances of_service{.service = name.substr(0, name.rfind('.'))};
    instances = call.ask<wire::InstanceRows>(of_service).get();
  }
  if (!instances) return instances.error();
  std::map<std::string, const wire::InstanceRow*> tasks;
  for (const wire::InstanceRow& row : instances->rows) {
    const std::string own = row.index ? fmt::format("{}.{}", row.service, *row.index) : row.service;
    if (row.service == name || own == name) tasks.emplace(own, &row);
  }
  if (tasks.empty()) {
    return Error{
        Errc::not_found,
        fmt::format(
            "no instance of '{}' runs; with a command, name a service (db) or an instance (db.0)",
            name)};
  }
  const auto users = find_users(call);
  if (!users) return users.error();
  for (const VolumeUser& user : *users) {
    const std::string own = instance_name(user);
    if (user.service != name || !user.is_needed || tasks.contains(name) || tasks.contains(own))
      continue;
    return Error{Errc::unreachable,
                 fmt::format("instance {} does not run; `cluster why {}` says why", own, name)};
  }
  BackupParts parts;
  for (const auto& [own, row] : tasks) {
    auto task = find_task(call, jobs_framework().value() + "/" + row->task).get();
    if (!task) return std::move(task).error();
    parts.push_back({.name = own,
                     .agent = agent_of(*task),
                     .hostname = "the agent of " + own,
                     .framework = task->key.framework,
                     .task = task->key.task,
                     .service = row->service});
  }
  return parts;
}

Result<BackupParts> find_backup_parts(const VolumeContext& context, const std::string& name,
                                      const std::string& agent, const backups::Request& request,
                                      const char* other_way) {
  const Call& call = context.call;
  if (request.place.empty())
    return Error{Errc::invalid_argument, "name a file, a directory or s3://BUCKET/PATH/"};
  if (!request.command.empty()) return find_instances_to_save(call, name);
  const auto known = learn_volumes(call);
  if (!known) return known.error();
  const auto places = find_volumes(*known, agent, name);
  if (!places) return places.error();
  BackupParts parts;
  for (const VolumePlace& place : *places) {
    if (auto local = check_local(place); !local) return std::move(local).error();
    const std::uint32_t tasks = place.row.tasks;
    if (tasks > 0 && !request.stops_tasks && !request.snapshot) {
      return reasons::volume_in_use
          .of(fmt::format(
              "{} the volume {}; --force ends {} for as long as this takes{}",
              tasks == 1 ? "a running task uses" : fmt::format("{} running tasks use", tasks),
              place.row.name, tasks == 1 ? "it" : "them", other_way))
          .with("volume", place.row.name)
          .as(Errc::permission);
    }
    parts.push_back(part_of(place));
  }
  if (auto same = pin_volumes(call, context.key, *places); !same) return same.error();
  return parts;
}

Result<void> back_up_work(const std::string& name, const std::string& place,
                          const VolumeBackupOptions& options, const VolumeContext& context) {
  if (options.snapshot && options.force)
    return Error{Errc::invalid_argument, "snapshot and force exclude each other"};
  if (place == "-" && !options.idempotency_key.empty()) {
    return Error{Errc::invalid_argument,
                 "a repetition would write nothing to the standard output; name a file, or omit "
                 "the idempotency key"};
  }
  backups::Request request{.place = place,
                           .command = options.command,
                           .stops_tasks = options.force,
                           .snapshot = options.snapshot,
                           .keep = options.keep};
  auto parts =
      find_backup_parts(context, name, options.agent, request, ", and --snapshot only pauses");
  if (!parts) return parts.error();
  request.parts = *std::move(parts);
  std::vector<VolumeBackupInfo> written;
  std::vector<std::string> expired;
  request.on_expired = [&](const std::string& file) { expired.push_back(file); };
  const auto on_written = [&](const backups::Part& part, const std::string& file,
                              std::uint64_t size) {
    context.report({.files = {{part.name, file, size}}});
    written.push_back(backup_record(part, file, size));
  };
  auto done = backups::back_up(context.steps, context.agents, request, on_written);
  if (const auto recorded = record_backups(context.call, written, expired); !recorded) {
    context.report(
        {.warnings = {"the backup is written, but `cluster volumes backups` may not list it: " +
                      recorded.error().context}});
  }
  return done;
}

// Returns true if the masters reject this volume. Its agent may take some seconds to report it.
bool is_rejected_soon(const Call& call, const VolumePlace& place) {
  for (int attempt = 0; attempt < 25; ++attempt) {
    const auto users = find_users(call);
    const VolumeUser* user = users ? find_user(*users, place.row.name, place.agent.id) : nullptr;
    if (user == nullptr || !user->home.problem.empty()) return user != nullptr;
    if (!call.sleep(std::chrono::milliseconds(200)).get()) break;
  }
  return false;
}

// A new disk lacks the identities of its volumes, and a stale copy stays stale. So the masters
// must be told to use what was restored there. That concerns all volumes of an instance.
Result<void> adopt_restored_volumes(const Call& call, const BackupParts& parts,
                                    const backups::Observer& observer) {
  const auto known = learn_volumes(call);
  if (!known) return known.error();
  std::set<std::string> instances;
  for (const backups::Part& part : parts) {
    const auto place = find_volume(*known, part.agent.id.value(), part.name);
    const VolumeUser* owner = find_user(known->users, part.name, part.agent.id);
    if (!place || owner == nullptr) continue;
    const VolumeHome& home = owner->home;
    const bool is_stale = place->row.is_stale;
    const bool is_unknown = place->user && place->row.generation == 0 && !home.id.empty();
    if ((!is_unknown && !is_stale) || !instances.insert(instance_name(*owner)).second) continue;
    if (!is_stale && !is_rejected_soon(call, *place)) continue;
    const auto is_home = [&](const VolumesOfAgent& one) {
      return one.agent.id.value() == home.agent;
    };
    if (!place->user && std::ranges::any_of(known->answers, is_home)) {
      observer.on_warning(
          fmt::format("instance {} keeps its copy on agent {}; `cluster volumes use {} --on {}` "
                      "changes to the restored one",
                      instance_name(*owner), home.agent, part.name, part.agent.id.value()));
      continue;
    }
    const bool is_whole = std::ranges::all_of(known->users, [&](const VolumeUser& user) {
      return user.service != owner->service || user.home.instance != home.instance ||
             std::ranges::count(parts, user.home.volume, &backups::Part::name) > 0;
    });
    if (!is_whole) {
      observer.on_warning(
          fmt::format("instance {} waits until you restore all its volumes, or run `cluster "
                      "volumes use {} --on {}`",
                      instance_name(*owner), part.name, part.agent.id.value()));
      continue;
    }
    wire::ChangeServiceRequest request{
        .name = owner->service,
        .action = wire::ServiceAction::use_volume,
        .volume = {
            .instance = home.instance, .volume = home.volume, .generation = home.generation}};
    request.volume.agent = part.agent.id.value();
    if (const auto done = call.change<void>(request, {}).get(); !done) return done.error();
  }
  return {};
}

Result<void> restore_work(const std::string& name, const std::string& place,
                          const VolumeRestoreOptions& options, const VolumeContext& context) {
  backups::Request request{
      .place = place, .command = options.command, .stops_tasks = options.force, .at = options.at};
  auto parts = find_backup_parts(context, name, options.agent, request, "");
  if (!parts) return parts.error();
  request.parts = *std::move(parts);
  const auto restore = [&] { return backups::restore(context.steps, context.agents, request); };
  if (auto done = unless_migrating(context, name, restore); !done) return done;
  const backups::Observer& observer = context.agents.observer();
  if (options.command.empty()) {
    for (const backups::Part& part : request.parts) context.report({.volumes = {ref_of(part)}});
    const Call call = context.call.detached();
    CallHost<> host(call);
    StepRunner steps(host, observer.on_notice);
    steps.set_begun();
    const auto adopted =
        steps.run({{.run = [&] { return adopt_restored_volumes(call, request.parts, observer); }}});
    if (!adopted)
      observer.on_warning("check with `cluster why` that the instances start: " +
                          adopted.error().context);
  } else if (context.has_error_output) {
    observer.on_warning(
        "the command has succeeded, but wrote to its standard error; check the data, because tools "
        "such as psql continue after errors");
  }
  return {};
}

VolumeWork keyed_backup(std::string name, std::string place, VolumeBackupOptions options) {
  const CallKey key = call_key(options.idempotency_key, "back_up_volumes", name, place,
                               fmt::join(options.command, "\n"), options.snapshot, options.force,
                               options.keep, options.agent);
  return keyed_work(
      key, std::bind_front(back_up_work, std::move(name), std::move(place), std::move(options)));
}

VolumeWork keyed_restore(std::string name, std::string place, VolumeRestoreOptions options) {
  const CallKey key =
      call_key(options.idempotency_key, "restore_volumes", name, place,
               fmt::join(options.command, "\n"), options.at, options.force, options.agent);
  return keyed_work(
      key, std::bind_front(restore_work, std::move(name), std::move(place), std::move(options)));
}

}  // namespace
}  // namespace cluster::calls

namespace cluster {

Op<VolumeResult> Client::VolumeApi::back_up(std::string name, std::string place,
                                            VolumeBackupOptions options) const {
  name = qualified_name(client_.project_, name);
  return calls::run_volume_work(
      client_, calls::keyed_backup(std::move(name), std::move(place), std::move(options)));
}

Op<VolumeResult> Client::VolumeApi::restore(std::string name, std::string place,
                                            VolumeRestoreOptions options) const {
  name = qualified_name(client_.project_, name);
  return calls::run_volume_work(
      client_, calls::keyed_restore(std::move(name), std::move(place), std::move(options)));
}

Stream<VolumeResult> Client::VolumeApi::back_up_with_progress(std::string name, std::string place,
                                                              VolumeBackupOptions options) const {
  name = qualified_name(client_.project_, name);
  return calls::stream_volume_work(
      client_, calls::keyed_backup(std::move(name), std::move(place), std::move(options)));
}

Stream<VolumeResult> Client::VolumeApi::restore_with_progress(std::string name, std::string place,
                                                              VolumeRestoreOptions options) const {
  name = qualified_name(client_.project_, name);
  return calls::stream_volume_work(
      client_, calls::keyed_restore(std::move(name), std::move(place), std::move(options)));
}

}  // namespace cluster
