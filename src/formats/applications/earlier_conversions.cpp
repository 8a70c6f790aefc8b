// Earlier versions have converted the same files into other specs. Deploying such files again must
// neither repeat a batch nor discard data.
#include <fmt/format.h>

#include <algorithm>

#include "formats/applications/earlier_applications.hpp"

namespace cluster::calls {
namespace {

// Keeps what decides the result of a task, and what all versions convert alike.
StageSpec work_of(const StageSpec& stage) {
  const TaskSettings& all = stage.settings;
  StageSpec work;
  work.command = stage.command;
  work.commands = stage.commands;
  work.instances = stage.instances;
  TaskSettings& some = work.settings;
  some.image = all.image;
  some.image_entrypoint = all.image_entrypoint;
  some.user = all.user;
  some.directory = all.directory;
  some.downloads = all.downloads;
  some.array = all.array;
  some.inputs = all.inputs;
  for (const Upload& one : all.uploads) some.uploads.push_back({.digest = one.digest});
  for (const VolumeMount& one : all.volumes) {
    if (one.kind == VolumeKind::host || one.kind == VolumeKind::persistent)
      some.volumes.push_back({.source = one.source, .target = one.target});
  }
  for (const SecretUse& one : all.secrets)
    some.secrets.push_back({one.name, one.variable, one.file});
  for (const ConfigTemplate& one : all.templates) some.templates.push_back({one.path, one.text});
  for (const TaskContainer& one : all.containers)
    some.containers.push_back(
        {.image = one.image, .command = one.command, .environment = one.environment});
  return work;
}

// Only earlier versions convert containers without `own_system_files`.
bool is_earlier_conversion(const JobSpec& earlier, const JobSpec& job) {
  const auto is_current = [](const JobSpec& one) {
    return std::ranges::any_of(one.stages, &TaskSettings::own_system_files, &StageSpec::settings);
  };
  return !is_current(earlier) && is_current(job);
}

bool keeps_a_volume(const JobSpec& job) {
  return std::ranges::any_of(job.stages, [](const StageSpec& stage) {
    return std::ranges::any_of(stage.settings.volumes, &VolumeMount::keep);
  });
}

// A running batch that nobody has to reach stays, unless its data is safe in a volume.
bool may_stay_a_batch(const ApplicationSpec& application, const JobSpec& service) {
  bool has_clients = false;
  for (const ApplicationJob& other : application.jobs) {
    const auto found = std::ranges::find(other.after, service.name, &ApplicationDependency::name);
    if (found == other.after.end()) continue;
    if (found->condition == DependencyCondition::completed) return true;
    has_clients = true;
  }
  const TaskSettings& tasks = service.stages.front().settings;
  return !has_clients && tasks.network.publish.empty() &&
         std::ranges::count(tasks.volumes, VolumeKind::persistent, &VolumeMount::kind) == 0;
}

// Returns "TASK:PATH" for such a path below which a running task has written; empty if none has.
Result<std::string> find_unsaved_files(const Client& client, const JobSpec& job) {
  const auto paths = added_image_volumes(client, job);
  if (!paths) return paths.error();
  if (paths->empty()) return std::string();
  const auto tasks = client.task_api().list({.job = job.name}).get();
  if (!tasks) return tasks.error();
  for (const TaskInfo& task : *tasks) {
    if (task.state != TaskState::running) continue;
    const auto changes = client.task_api().file_changes(task.id).get();
    if (!changes) return changes.error();
    for (const std::string& path : *paths) {
      const auto is_inside = [&](const FileChange& one) {
        return one.path.view().starts_with(path + "/");
      };
      if (std::ranges::any_of(*changes, is_inside)) return task.id + ":" + path;
    }
  }
  return std::string();
}

}  // namespace

Result<bool> is_served_by_batch(const ApplicationRun& run, const JobSpec& packed,
                                const JobInfo& batch) {
  if (batch.state != JobState::succeeded && batch.state != JobState::active) return false;
  if (packed.kind == JobKind::service) {
    if (packed.stages.front().settings.restart_when == RestartCondition::always) return false;
    if (batch.state == JobState::active && !may_stay_a_batch(run.spec, packed)) return false;
  }
  const auto earlier = run.client.job_api().spec(batch.id).get();
  if (!earlier) return earlier.error();
  // A batch does the same work if only the owner of its volumes has changed.
  const bool has_new_owner = keeps_a_volume(*earlier) != keeps_a_volume(packed);
  return (has_new_owner || is_earlier_conversion(*earlier, packed)) &&
         std::ranges::equal(earlier->stages, packed.stages, {}, work_of, work_of);
}

Result<void> check_unsaved_files(ApplicationRun& run) {
  for (const ApplicationJob& job : run.spec.jobs) {
    const std::string& name = job.spec.name;
    const TaskSettings& tasks = job.spec.stages.front().settings;
    if (run.options.force || !tasks.image_volumes ||
        !run.notes.contains(std::string(job_note_prefix) + name))
      continue;
    const auto earlier = run.client.service_api().spec(name).get();
    if (!earlier && earlier.error().code != Errc::not_found) return earlier.error();
    if (!earlier || !is_earlier_conversion(*earlier, job.spec)) continue;
    const auto found = find_unsaved_files(run.client, job.spec);
    if (!found) {
      Error unknown = found.error();
      unknown.context = fmt::format(
          "cannot check whether {} has data outside its volumes, which its next version would "
          "lose: {}; --force deploys all the same",
          name, unknown.context);
      return unknown;
    }
    if (!found->empty()) {
      return Error{
          Errc::conflict,
          fmt::format("{0} has data in {1}, where its next version gets a new volume; save "
                      "what you need (`cluster cp {1} .`), and deploy with --force",
                      name, *found)};
    }
  }
  return {};
}

}  // namespace cluster::calls
