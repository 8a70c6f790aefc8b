// Gives the volumes of an application the files that its author expects in them: external volumes
// must exist, and the volume of a relative bind mount begins with the local files.
#include "client/applications/mounted_volumes.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "api/model/colocation.hpp"
#include "api/model/service_volumes.hpp"
#include "client/steps/problems.hpp"
#include "client/teams/mounts/local_mounts.hpp"
#include "client/teams/mounts/local_paths.hpp"
#include "client/transfers/uploads.hpp"
#include "formats/applications/earlier_applications.hpp"

namespace cluster::calls {
namespace {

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

Result<Upload> pack_upload(const Upload& upload) {
  JobSpec job{.stages = {{.settings = {.uploads = {upload}}}}};
  const auto packed = transfers::pack_uploads(job, "");
  if (!packed) return packed.error();
  return job.stages.front().settings.uploads.front();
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
    const auto differs = began_with_other_files(run, volume, *packed, *digest);
    if (!differs) return differs.error();
    if (!*differs) return {};
  }
  return Error{Errc::conflict,
               fmt::format("the files of {} have changed, but its volume {} keeps its own; mount "
                           "it with :ro to upload them, or copy them with `cluster cp` and deploy "
                           "with --force",
                           shown, name)};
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
    if (auto done = adopt_written_copy(run, name, volume); !done) return done;
  }
  return {};
}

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

}  // namespace cluster::calls
