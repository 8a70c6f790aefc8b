// Gives the volumes of an application the files that its author expects in them: external volumes
// must exist, and the volume of a relative bind mount begins with the local files.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "api/model/colocation.hpp"
#include "api/model/job.hpp"
#include "api/model/service_volumes.hpp"
#include "client/applications/application_run.hpp"
#include "client/migration/cluster_site.hpp"
#include "client/migration/export_files.hpp"
#include "client/steps/problems.hpp"
#include "client/teams/mounts/local_mounts.hpp"
#include "client/teams/mounts/local_paths.hpp"
#include "client/transfers/uploads.hpp"
#include "client/volumes/volume_backups/backups.hpp"
#include "client/volumes/volume_work.hpp"

namespace cluster::calls {
namespace {

TaskSettings& tasks_in(ApplicationJob& job) { return job.spec.stages.front().settings; }

// Returns default settings if the service is not deployed.
Result<TaskSettings> deployed_tasks(ApplicationRun& run, const ApplicationJob& job) {
  const auto service = run.deployed_spec(job.spec.name);
  if (!service && service.error().code != Errc::not_found) return service.error();
  return service ? service->stages.front().settings : TaskSettings();
}

const VolumeMount* mount_of_volume(const TaskSettings& tasks, const std::string& volume) {
  const auto found = std::ranges::find_if(tasks.volumes, [&](const VolumeMount& one) {
    return one.kind == VolumeKind::persistent && unqualified_name(one.source) == volume;
  });
  return found == tasks.volumes.end() ? nullptr : &*found;
}

// Returns nothing if the caller may not list volumes, or if it forces a deployment without an
// agent.
Result<std::optional<bool>> has_volume(ApplicationRun& run, const std::string& volume) {
  using Answer = std::optional<bool>;
  const auto list = project_volumes(run);
  if (!list) return list.error();
  if (*list == nullptr) return Answer();
  if (std::ranges::count((*list)->volumes, run.key(volume), &VolumeInfo::name) > 0)
    return Answer(true);
  if (auto known = check_volumes_known(run, volume); !known) return known.error();
  return run.options.force && !(*list)->skipped.empty() ? Answer() : Answer(false);
}

// A volume that takes the place of a local directory.
struct DirectoryVolume {
  std::string path;        // The directory.
  std::string upload;      // Its place in a sandbox.
  bool has_files = false;  // The jobs upload them.
  std::vector<ApplicationJob*> jobs{};
};

std::map<std::string, DirectoryVolume> directory_volumes_of(ApplicationRun& run) {
  std::map<std::string, DirectoryVolume> volumes;
  for (const auto& [key, place] : notes_of_own_mounts(run)) {
    if (!key.starts_with(mount_note_prefix) || place != "volume") continue;
    const std::string name = volume_named_after(key.substr(mount_note_prefix.size()));
    DirectoryVolume volume{.path = key.substr(mount_note_prefix.size()),
                           .upload = transfers::upload_path_of_volume(name)};
    for (auto* jobs : {&run.spec.jobs, &run.unselected}) {
      for (ApplicationJob& job : *jobs) {
        if (mount_of_volume(tasks_in(job), name) == nullptr) continue;
        volume.jobs.push_back(&job);
        for (const Upload& upload : tasks_in(job).uploads) {
          if (upload.path != volume.upload) continue;
          volume.has_files = true;
          volume.path = upload.source;
        }
      }
    }
    const auto uses_it = [&](ApplicationJob& job) {
      return mount_of_volume(tasks_in(job), name) != nullptr;
    };
    if (std::ranges::any_of(run.spec.jobs, uses_it)) volumes.emplace(name, std::move(volume));
  }
  return volumes;
}

// Without `upload`, the jobs get no files for the volume.
void set_initial_files(const std::string& name, const DirectoryVolume& volume,
                       const std::optional<Upload>& upload) {
  for (ApplicationJob* job : volume.jobs) {
    std::vector<Upload>& uploads = tasks_in(*job).uploads;
    const auto old = std::ranges::find(uploads, volume.upload, &Upload::path);
    const auto place = old == uploads.end() ? old : uploads.erase(old);
    if (upload) uploads.insert(place, *upload);
    for (VolumeMount& mount : tasks_in(*job).volumes) {
      if (mount.kind == VolumeKind::persistent && mount.source == name)
        mount.initial_files = upload ? volume.upload : "";
    }
  }
}

Result<Upload> pack_upload(const Upload& upload) {
  JobSpec job{.stages = {{.settings = {.uploads = {upload}}}}};
  const auto packed = transfers::pack_uploads(job, "");
  if (!packed) return packed.error();
  return job.stages.front().settings.uploads.front();
}

Result<bool> may_have_data(ApplicationRun& run, const std::string& name,
                           const DirectoryVolume& volume) {
  const auto exists = has_volume(run, name);
  if (!exists) return exists.error();
  if (*exists) return **exists;
  for (const ApplicationJob* job : volume.jobs) {
    const auto deployed = deployed_tasks(run, *job);
    if (!deployed) return deployed.error();
    if (mount_of_volume(*deployed, name) != nullptr) return true;
  }
  return run.notes.contains(std::string(initial_files_note_prefix) + name);
}

// Services of release 1.1 write to their tasks' own copies of the uploaded directory.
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
    const auto tasks = run.client.tasks({.job = job->spec.name}).get();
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

Result<void> check_local_files(ApplicationRun& run, const std::string& name,
                               const DirectoryVolume& volume) {
  const std::string key = std::string(initial_files_note_prefix) + name;
  const std::string shown = transfers::relative_mount_path(volume.path, run.spec.directory);
  const auto has_data = may_have_data(run, name, volume);
  if (!has_data) return has_data.error();
  if (*has_data && !run.notes.contains(key)) {
    set_initial_files(name, volume, std::nullopt);
    run.warn("", fmt::format("the volume {} has begun without the local files of {}; `cluster cp` "
                             "copies them",
                             name, shown));
    return {};
  }
  const auto packed = pack_upload({.source = volume.path, .path = volume.upload});
  if (!packed) {
    return Error{packed.error().code,
                 fmt::format("cannot fill the volume of {}: {}", shown, packed.error().context)};
  }
  const auto digest = transfers::digest_of_directory(volume.path);
  if (!digest) return digest.error();
  run.initial_files[key] = *digest;
  if (run.options.force || (*has_data && run.notes.at(key) == *digest)) return {};
  if (!*has_data) {
    const auto copies = find_written_copies(run, volume);
    if (!copies) return copies.error();
    if (!copies->last || has_same_upload(run, *copies, *packed, *digest)) return {};
  }
  return Error{Errc::conflict,
               fmt::format("the files of {} have changed, but its volume {} keeps its own; mount "
                           "it with :ro to upload them, or copy them with `cluster cp` and deploy "
                           "with --force",
                           shown, name)};
}

// Returns why the volume cannot get the one last state of these copies, and what the user can do.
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

// The stored upload keeps the service unchanged, even if the times of the local files differ.
Result<void> keep_deployed_upload(ApplicationRun& run, const std::string& name,
                                  const DirectoryVolume& volume) {
  const std::string key = std::string(initial_files_note_prefix) + name;
  if (run.initial_files.contains(key) &&
      (!run.notes.contains(key) || run.notes.at(key) != run.initial_files.at(key)))
    return {};
  for (ApplicationJob* job : volume.jobs) {
    const auto deployed = deployed_tasks(run, *job);
    if (!deployed) return deployed.error();
    const auto upload = std::ranges::find(deployed->uploads, volume.upload, &Upload::path);
    if (mount_of_volume(*deployed, name) != nullptr && upload != deployed->uploads.end())
      set_initial_files(name, {.path = volume.path, .upload = volume.upload, .jobs = {job}},
                        *upload);
  }
  return {};
}

}  // namespace

Result<void> check_external_volumes(ApplicationRun& run) {
  std::map<std::string, Error> missing;
  for (ApplicationJob& job : run.spec.jobs) {
    for (StageSpec& stage : job.spec.stages) {
      for (VolumeMount& mount : stage.settings.volumes) {
        const bool is_per_instance =
            mount.per_instance || (stage.settings.ordered && is_lone(mount));
        if (!mount.must_exist || is_per_instance) continue;
        const auto exists = has_volume(run, mount.source);
        if (!exists) return exists.error();
        if (*exists == false) {
          missing[mount.source] = {
              Errc::not_found,
              fmt::format(
                  "{0} needs the external volume {1}, which project {2} lacks; restore a "
                  "backup, or create it with `cluster run --project {2} --volume {1}:v true`",
                  job.spec.name, mount.source, run.spec.project)};
        }
        // The agent checks it again, unless that would change a job which has used the volume.
        const auto deployed = deployed_tasks(run, job);
        if (!deployed) return deployed.error();
        if (const VolumeMount* before = mount_of_volume(*deployed, mount.source)) {
          mount.must_exist = before->must_exist;
        } else if (*exists == true && job.spec.kind != JobKind::service) {
          mount.must_exist = false;
        }
      }
    }
  }
  std::vector<Error> problems;
  problems.reserve(missing.size());
  for (const auto& [volume, problem] : missing) problems.push_back(problem);
  run.awaits_user |= !problems.empty();
  return join_problems(problems);
}

Result<void> check_initial_files(ApplicationRun& run) {
  std::vector<Error> problems;
  for (const auto& [name, volume] : directory_volumes_of(run)) {
    for (const auto& checked :
         {volume.has_files ? check_local_files(run, name, volume) : Result<void>(),
          check_written_copies(run, name, volume)}) {
      if (!checked && is_failover(checked.error())) return checked;
      if (!checked) problems.push_back(checked.error());
    }
  }
  return join_problems(problems);
}

Result<void> provide_initial_files(ApplicationRun& run) {
  for (const auto& [name, volume] : directory_volumes_of(run)) {
    if (auto kept = keep_deployed_upload(run, name, volume); !kept) return kept;
  }
  // The notes come first, so that a repeated deployment knows the volumes that it has filled.
  if (auto noted = run.set_notes(run.initial_files); !noted) return noted;
  for (const auto& [name, volume] : directory_volumes_of(run)) {
    const auto is_taken = take_written_copy(run, name, volume);
    if (!is_taken) return is_taken.error();
    if (auto done = require_taken_volume(run, name, volume, *is_taken); !done) return done;
  }
  return {};
}

}  // namespace cluster::calls
