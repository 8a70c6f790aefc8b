#include "api/model/failure_hook.hpp"

#include <algorithm>
#include <tuple>
#include <utility>

#include "base/task/usual_resources.hpp"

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
  hook.image_check = {};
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
                 .settings = settings_of_hook(from.settings),
                 .assumed_resources = from.assumed_resources};
  for (const StageSpec& stage : job.stages) hook.after.push_back(stage.name);
  hook.command.shell = std::move(shell);
  hook.command.environment = from.command.environment;
  for (const char* name : {"cpus", "mem", "disk", "revocable_cpus", "revocable_mem"}) {
    if (from.resources.values().contains(name))
      hook.resources.set(name, from.resources.scalar(name));
  }
  // A hook should also start if its job has failed because it found no room.
  if (hook.resources.cpus() > Scalar::whole(1)) hook.resources.set("cpus", Scalar::whole(1));
  return hook;
}

JobSpec with_inherited_hook(JobSpec job) {
  if (job.stages.size() < 2 || job.stages.back().name != failure_hook_stage) return job;
  StageSpec hook = std::move(job.stages.back());
  job.stages.pop_back();
  const TaskSettings& first = job.stages.front().settings;
  const TaskSettings bare{.image = hook.settings.image.empty() ? "" : first.image,
                          .role = role_of(job),
                          .task_class = first.task_class,
                          .priority = first.priority,
                          .when = StageCondition::failed};
  StageSpec inherited = failure_hook_of(job, hook.command.shell);
  if (hook.settings == bare && hook.after == inherited.after &&
      hook.resources == usual_resources() && hook.instances == 1) {
    hook.settings = std::move(inherited.settings);
    hook.resources = std::move(inherited.resources);
    hook.command.environment.merge(inherited.command.environment);
  }
  job.stages.push_back(std::move(hook));
  return job;
}

}  // namespace cluster
