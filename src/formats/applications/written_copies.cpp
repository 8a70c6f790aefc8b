// Services that release 1.1.0 has deployed write to their tasks' own copies of an uploaded
// directory. This moves the files of such a copy into the volume that takes the directory's place.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "api/model/colocation.hpp"
#include "api/model/job.hpp"
#include "client/migration/cluster_site.hpp"
#include "client/migration/export_files.hpp"
#include "client/transfers/uploads.hpp"
#include "client/volumes/volume_backups/backups.hpp"
#include "client/volumes/volume_work.hpp"
#include "formats/applications/earlier_applications.hpp"

namespace cluster::calls {
namespace {

struct WrittenCopies {
  std::vector<ApplicationJob*> services{};
  std::vector<TaskInfo> open{};    // These tasks have not ended.
  std::optional<TaskInfo> last{};  // It is open, or else it was the last one to end.
  std::string digest{};            // The upload with which that task has begun.
  std::string role{};              // The masters store it under this role.
};

Result<WrittenCopies> find_written_copies(ApplicationRun& run, const DirectoryVolume& volume) {
  const auto is_written = [&](const VolumeMount& one) {
    return one.kind == VolumeKind::sandbox && one.source == volume.upload && !one.read_only;
  };
  const auto rank = [](const TaskInfo& one) {
    return std::pair(!is_terminal(one.state), one.updated_at);
  };
  WrittenCopies copies;
  for (ApplicationJob* job : volume.jobs) {
    const auto deployed = deployed_tasks(run, *job);
    if (!deployed) return deployed.error();
    if (std::ranges::none_of(deployed->volumes, is_written)) continue;
    copies.services.push_back(job);
    const auto upload = std::ranges::find(deployed->uploads, volume.upload, &Upload::path);
    const auto tasks = run.client.task_api().list({.job = job->spec.name}).get();
    if (!tasks) return tasks.error();
    for (const TaskInfo& task : *tasks) {
      if (task.agent.empty() || task.state == TaskState::dropped || task.reason == "launch_failed")
        continue;
      if (!is_terminal(task.state)) copies.open.push_back(task);
      if (copies.last && rank(task) < rank(*copies.last)) continue;
      copies.last = task;
      copies.digest = upload == deployed->uploads.end() ? "" : upload->digest;
      copies.role = role_of(*run.deployed_spec(job->spec.name));
    }
  }
  return copies;
}

// True if the last task has begun with the files that the directory has now. The digest of an
// upload also covers times, which differ between checkouts.
bool has_same_upload(ApplicationRun& run, const WrittenCopies& copies, const Upload& packed,
                     const std::string& digest_of_files) {
  if (packed.digest == copies.digest) return true;
  const auto stream = read_upload(run.call, run.spec.project, copies.role, copies.digest);
  const auto place = run.scratch->new_path();
  if (!stream || !place || !transfers::write_export(*place, {}, {{"files", *stream}})) return false;
  const auto digest = transfers::digest_of_directory(*place + "/files");
  return digest && *digest == digest_of_files;
}

// The volumes of a co-location group are on one agent.
std::string agent_for_volume(ApplicationRun& run, const DirectoryVolume& volume,
                             const VolumeList& list, const std::string& otherwise) {
  const std::string& group = tasks_in(*volume.jobs.front()).colocate;
  const VolumeInfo* best = nullptr;
  for (auto* jobs : {&run.spec.jobs, &run.unselected}) {
    for (ApplicationJob& job : *jobs) {
      if (group.empty() || tasks_in(job).colocate != group) continue;
      for (const VolumeInfo& one : list.volumes) {
        const bool is_used =
            !one.is_stale && one.state != VolumeState::left_over &&
            mount_of_volume(tasks_in(job), std::string(unqualified_name(one.name)));
        if (is_used && (best == nullptr || one.tasks > best->tasks)) best = &one;
      }
    }
  }
  return best == nullptr ? otherwise : best->agent;
}

// The agents copy the directory as they would a volume, so its files keep all their properties.
Result<void> copy_from_sandbox(ApplicationRun& run, const std::string& name,
                               const DirectoryVolume& volume, const TaskInfo& task) {
  const auto list = project_volumes(run);
  if (!list) return list.error();
  const auto source = find_target_agent(run.call, task.agent);
  if (!source) return source.error();
  const auto target = find_target_agent(
      run.call, *list == nullptr ? task.agent : agent_for_volume(run, volume, **list, task.agent));
  if (!target) return target.error();
  const backups::CopyRequest request{.from = {.name = run.key(name),
                                              .agent = {source->id, source->endpoint},
                                              .hostname = source->hostname,
                                              .role = task.role,
                                              .framework = FrameworkId(task.framework),
                                              .task = TaskId(task.id)},
                                     .to = {.name = run.key(name),
                                            .agent = {target->id, target->endpoint},
                                            .hostname = target->hostname},
                                     .directory = volume.upload};
  run.volumes.reset();
  const auto copied = run_volume_work(run.client, [request](const VolumeContext& context) {
                        return backups::copy_volume(context.agents, request);
                      }).get();
  return copied ? Result<void>() : copied.error();
}

// Stops the services, and gives the volume the last state of their last task. If that fails, they
// stay stopped, because a new task would begin without the written files. Returns true if the
// volume has the files of such a task.
Result<bool> take_written_copy(ApplicationRun& run, const std::string& name,
                               const DirectoryVolume& volume) {
  const auto copies = find_written_copies(run, volume);
  if (!copies) return copies.error();
  if (!copies->last) return false;
  if (auto checked = check_written_copies(run, name, volume); !checked) return checked.error();
  const auto has_data = has_volume(run, name);
  if (!has_data) return has_data.error();
  std::vector<std::string> services;
  for (ApplicationJob* job : copies->services) {
    if (job->spec.service_settings.every_agent) return false;
    services.push_back(job->spec.name);
    job->stops_early = false;  // A failed deployment must not start the old version.
  }
  if (*has_data == true) return true;
  // Only for 1.1.0: its agents cannot fill a volume. Delete this check.
  const auto earlier = agent_without_feature(run, "volumes.initial_files");
  if (!earlier) return earlier.error();
  if (!earlier->empty()) {
    return Error{Errc::unsupported, fmt::format("the volume {} needs upgraded agents, but {} runs "
                                                "an earlier release",
                                                name, *earlier)};
  }
  const TaskInfo& task = *copies->last;
  run.report({.text = fmt::format("stopping {}, so that the volume {} gets the files of {}",
                                  fmt::join(services, ", "), name, task.id)});
  if (const auto stopped = stop_for_update(run, services); !stopped) return stopped.error();
  const auto copied = copy_from_sandbox(run, name, volume, task);
  if (copied) return true;
  if (is_failover(copied.error())) return copied.error();
  const std::string text = fmt::format("cannot move the files of {} into the volume {}: {}",
                                       task.id, name, copied.error().context);
  // Only files that were out of reach before this deployment may be given up.
  if (run.options.force && is_terminal(task.state)) {
    run.warn("", text);
    return false;
  }
  return Error{Errc::failed,
               text + "; deploy again, or with --force to begin with the local files"};
}

// Such a volume is never created again from the local files, for example on another agent.
Result<void> require_taken_volume(ApplicationRun& run, const std::string& name,
                                  const DirectoryVolume& volume, bool is_taken) {
  for (const ApplicationJob* job : volume.jobs) {
    const auto deployed = deployed_tasks(run, *job);
    if (!deployed) return deployed.error();
    const VolumeMount* mount = mount_of_volume(*deployed, name);
    if (is_taken || mount == nullptr || !mount->must_exist) continue;
    const auto exists = has_volume(run, name);
    if (!exists) return exists.error();
    is_taken = exists->value_or(true);
  }
  if (!is_taken) return {};
  set_initial_files(name, volume, std::nullopt);
  for (ApplicationJob* job : volume.jobs) {
    for (VolumeMount& mount : tasks_in(*job).volumes)
      mount.must_exist |= mount.kind == VolumeKind::persistent && mount.source == name;
  }
  return {};
}

}  // namespace

Result<bool> began_with_other_files(ApplicationRun& run, const DirectoryVolume& volume,
                                    const Upload& packed, const std::string& digest_of_files) {
  const auto copies = find_written_copies(run, volume);
  if (!copies) return copies.error();
  return copies->last && !has_same_upload(run, *copies, packed, digest_of_files);
}

Result<void> check_written_copies(ApplicationRun& run, const std::string& name,
                                  const DirectoryVolume& volume) {
  const auto copies = find_written_copies(run, volume);
  if (!copies) return copies.error();
  if (!copies->last) return {};
  const auto refuse = [&](const std::string& why) {
    return Error{Errc::conflict, fmt::format("cannot move the files of {} into the volume {}: {}",
                                             copies->last->id, name, why)};
  };
  for (const ApplicationJob* job : copies->services) {
    const auto is_it = [&](const ApplicationJob& one) { return &one == job; };
    if (!run.options.one_time.empty() || std::ranges::any_of(run.unselected, is_it))
      return refuse("first deploy the whole application");
  }
  if (run.options.force || copies->open.empty()) return {};
  const auto has_data = may_have_data(run, name, volume);
  if (!has_data) return has_data.error();
  if (*has_data)
    return refuse("it exists already; save them with `cluster cp`, and deploy with --force");
  if (copies->services.front()->spec.service_settings.every_agent) {
    return refuse(
        "it runs on every agent; save them into the local directory with `cluster cp`, "
        "and deploy with --force");
  }
  if (copies->open.size() == 1) return {};
  return refuse(
      fmt::format("{} tasks have a copy each; mount the directory with :ro if they only "
                  "read it, or else collect their files in one task with `cluster cp`, "
                  "and leave only that one running with `cluster scale`",
                  copies->open.size()));
}

Result<void> adopt_written_copy(ApplicationRun& run, const std::string& name,
                                const DirectoryVolume& volume) {
  const auto is_taken = take_written_copy(run, name, volume);
  if (!is_taken) return is_taken.error();
  return require_taken_volume(run, name, volume, *is_taken);
}

}  // namespace cluster::calls
