// Gives the volumes of an application the files that its author expects in them: external volumes
// must exist, and the volume of a relative bind mount begins with the local files.
#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "api/model/colocation.hpp"
#include "api/model/service_volumes.hpp"
#include "client/applications/application_run.hpp"
#include "client/steps/problems.hpp"
#include "client/teams/mounts/local_mounts.hpp"
#include "client/teams/mounts/local_paths.hpp"
#include "client/transfers/uploads.hpp"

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

// Returns nothing if an agent that may have the volume cannot be asked.
Result<std::optional<bool>> has_volume(ApplicationRun& run, const std::string& volume) {
  using Answer = std::optional<bool>;
  if (!run.volumes) {
    auto list = run.client.volumes().get();
    if (!list && is_failover(list.error())) return list.error();
    run.volumes = std::move(list);
  }
  const Result<VolumeList>& list = *run.volumes;
  if (list && std::ranges::count(list->volumes, run.key(volume), &VolumeInfo::name) > 0)
    return Answer(true);
  return list && list->skipped.empty() ? Answer(false) : Answer();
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

Result<void> check_upload_size(const Upload& upload) {
  JobSpec job{.stages = {{.settings = {.uploads = {upload}}}}};
  const auto packed = transfers::pack_uploads(job, "");
  return packed ? Result<void>() : packed.error();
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
  if (auto fits = check_upload_size({.source = volume.path, .path = volume.upload}); !fits) {
    return Error{fits.error().code,
                 fmt::format("cannot fill the volume of {}: {}", shown, fits.error().context)};
  }
  const auto digest = transfers::digest_of_directory(volume.path);
  if (!digest) return digest.error();
  run.initial_files[key] = *digest;
  if (!*has_data || run.notes.at(key) == *digest || run.options.force) return {};
  return Error{Errc::conflict,
               fmt::format("the files of {} have changed, but its volume {} keeps its own; mount "
                           "it with :ro to upload them, or copy them with `cluster cp` and deploy "
                           "with --force",
                           shown, name)};
}

// Tasks may still write to their own copies of an upload. Returns the files that they have written.
Result<transfers::WrittenFiles> save_written_files(ApplicationRun& run, const ApplicationJob& job,
                                                   const DirectoryVolume& volume,
                                                   transfers::WrittenFiles written) {
  const auto deployed = deployed_tasks(run, job);
  if (!deployed) return deployed.error();
  const auto mount = std::ranges::find_if(deployed->volumes, [&](const VolumeMount& one) {
    return one.kind == VolumeKind::sandbox && one.source == volume.upload && !one.read_only;
  });
  if (mount == deployed->volumes.end()) return written;
  const auto tasks = run.client.tasks({.job = job.spec.name}).get();
  if (!tasks) return tasks.error();
  for (const TaskInfo& task : *tasks) {
    if (task.state != TaskState::running) continue;
    const auto copy = run.scratch->new_path();
    if (!copy) return copy.error();
    auto done = run.client.copy_from_task(task.id, mount->target, *copy).get();
    if (done) {
      done = transfers::collect_written_files(*copy, *mount, deployed->volumes, volume.path,
                                              task.launched_at, written);
    }
    if (!done) return Error{done.error().code, task.id + ": " + done.error().context};
  }
  return written;
}

Result<void> fill_from_tasks(ApplicationRun& run, const std::string& name, DirectoryVolume volume) {
  if (!volume.has_files) volume.path.clear();
  Result<transfers::WrittenFiles> written = transfers::WrittenFiles();
  for (const ApplicationJob* job : volume.jobs) {
    if (written) written = save_written_files(run, *job, volume, *std::move(written));
  }
  if (!written) return written.error();
  if (written->empty()) return {};
  const auto has_data = may_have_data(run, name, volume);
  if (!has_data) return has_data.error();
  if (*has_data) return Error{Errc::conflict, "the volume exists already"};
  // Jobs that are left out would go on writing to their copies.
  const auto is_left_out = [&](const ApplicationJob& job) {
    return std::ranges::count(volume.jobs, &job) > 0;
  };
  if (!run.options.one_time.empty() || std::ranges::any_of(run.unselected, is_left_out))
    return Error{Errc::conflict, "that needs a deployment of the whole application"};
  const auto merged = run.scratch->new_path();
  if (!merged) return merged.error();
  if (auto done = transfers::merge_written_files(volume.path, *written, *merged); !done)
    return done;
  const Upload upload{.source = *merged, .path = volume.upload};
  if (auto fits = check_upload_size(upload); !fits) return fits;
  set_initial_files(name, volume, upload);
  run.report({.text = fmt::format("the volume {} also gets the files that tasks have written ({})",
                                  name, written->size())});
  return {};
}

// The stored upload may have files of earlier tasks, and keeps the service unchanged.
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
    const auto checked = volume.has_files ? check_local_files(run, name, volume) : Result<void>();
    if (!checked && is_failover(checked.error())) return checked;
    if (!checked) problems.push_back(checked.error());
  }
  return join_problems(problems);
}

Result<void> provide_initial_files(ApplicationRun& run) {
  for (const auto& [name, volume] : directory_volumes_of(run)) {
    if (auto kept = keep_deployed_upload(run, name, volume); !kept) return kept;
    auto filled = fill_from_tasks(run, name, volume);
    if (filled) continue;
    if (is_failover(filled.error())) return filled;
    const std::string text =
        fmt::format("cannot move the files of running tasks into the volume {}: {}", name,
                    filled.error().context);
    if (!run.options.force) {
      return Error{Errc::conflict, text + "; save them with `cluster cp`, and deploy with --force"};
    }
    run.warn("", text);
  }
  return run.set_notes(run.initial_files);
}

}  // namespace cluster::calls
