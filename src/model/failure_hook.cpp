#include "model/failure_hook.hpp"

#include <algorithm>
#include <tuple>
#include <utility>

namespace cluster {
namespace {

// Prefers the first stage with an ordinary user, then one that has the programs of the machine,
// then an isolated one.
const StageSpec& stage_to_inherit(const JobSpec& job) {
  return *std::ranges::min_element(job.stages, {}, [](const StageSpec& stage) {
    const TaskSettings& settings = stage.settings;
    const std::string user = settings.user.substr(0, settings.user.find(':'));
    return std::tuple(!settings.executor.empty(), user.empty() || user == "root" || user == "0",
                      !settings.image.empty(), settings.isolate.empty());
  });
}

// New settings are inherited unless they are removed here.
TaskSettings settings_of_hook(const TaskSettings& from) {
  TaskSettings hook = without_job_settings(from);
  hook.placement = from.placement;
  hook.role = from.role;
  hook.task_class = from.task_class;
  hook.priority = from.priority;
  hook.when = StageCondition::failed;
  // These belong to the stage's own command.
  hook.outputs.clear();
  hook.checks.clear();
  hook.containers.clear();
  hook.network.ports.clear();
  hook.restart = {};
  hook.standard_input = StandardInput::none;
  hook.is_executor = false;
  hook.executor.clear();
  // A download or a template may be what has failed.
  if (!hook.downloads.empty() && !hook.directory.starts_with('/')) hook.directory.clear();
  hook.downloads.clear();
  hook.templates.clear();
  return hook;
}

}  // namespace

StageSpec failure_hook_of(const JobSpec& job, std::string shell) {
  const StageSpec& from = stage_to_inherit(job);
  StageSpec hook{.name = std::string(failure_hook_stage),
                 .kill_grace = from.kill_grace,
                 .settings = settings_of_hook(from.settings)};
  for (const StageSpec& stage : job.stages) hook.after.push_back(stage.name);
  hook.command.shell = std::move(shell);
  hook.command.environment = from.command.environment;
  for (const char* name : {"cpus", "mem", "disk", "revocable_cpus", "revocable_mem"}) {
    if (from.resources.values().contains(name))
      hook.resources.set(name, from.resources.scalar(name));
  }
  return hook;
}

}  // namespace cluster
