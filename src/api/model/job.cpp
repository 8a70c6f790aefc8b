// The rules for a job's spec. The registry's `apply` relies on most of them: they bound how much
// state a job's progress takes.
#include "api/model/job.hpp"

#include <algorithm>
#include <map>

#include "api/model/failure_hook.hpp"
#include "api/model/stage_results.hpp"
#include "base/task/array_numbers.hpp"
#include "base/task/external_volumes.hpp"
#include "base/task/settings_without_inputs.hpp"
#include "base/task/spec_rules.hpp"
#include "base/task/task_disk.hpp"
#include "base/task/task_memory.hpp"
#include "base/task/task_ports.hpp"
#include "base/task/task_settings_json.hpp"
#include "base/task/task_template.hpp"
#include "base/text/iso_time.hpp"
#include "cluster/project_names.hpp"
#include "formats/state_rules.hpp"

namespace cluster {
namespace {

constexpr std::size_t stages_max_before_9 = 1'000;
constexpr std::uint64_t job_tasks_max = 100'000;  // Without those of arrays.
// So many tasks may leave files to one stage. The launch of each of its tasks lists them.
constexpr std::uint32_t tasks_with_files_max = 1'000;
// A task's id consists of the job's id, the stage's name and two numbers, and has at most 255
// characters.
constexpr std::size_t job_and_stage_length_max = 200;

// Checking and measuring settings is slow, and most stages of a large job have the same.
bool repeats_settings(const JobSpec& job, std::size_t stage) {
  return stage > 0 && job.stages[stage].settings == job.stages[stage - 1].settings;
}

std::size_t encoded_size(const StageSpec& stage, std::size_t settings_size) {
  std::size_t size = 96 + rules::size_of(stage.name) + rules::size_of(stage.command) +
                     rules::size_of(stage.resources) + settings_size;
  for (const std::string& name : stage.after) size += rules::size_of(name);
  for (const Command& command : stage.commands) size += rules::size_of(command);
  return size;
}

// Each task has the stage's environment and resources, its own command, and some names. The log
// entry that launches it holds the resources twice.
std::string problem_of_task_sizes(const StageSpec& stage, std::size_t settings_size) {
  constexpr std::size_t names_size = 8u << 10;
  std::size_t own = 0;
  for (const Command& command : stage.commands) own = std::max(own, rules::size_of(command));
  for (const std::string& input : stage.settings.inputs) own = std::max(own, input.size());
  return rules::problem_of_size("a task of stage \"" + stage.name + "\"",
                                names_size + own + rules::size_of(stage.command) +
                                    2 * rules::size_of(stage.resources) + settings_size);
}

std::string problem_of_commands(const std::string& what, const StageSpec& stage) {
  if (stage.commands.empty()) {
    return rules::problem_of_command(what, stage.command, stage.settings);
  }
  if (!stage.command.argv.empty() || !stage.command.shell.empty()) {
    return what +
           " has a command and a list of commands; beside a list, the command may only give the "
           "environment";
  }
  if (stage.commands.size() != stage.instances) {
    return what + " has " + std::to_string(stage.commands.size()) + " commands and " +
           std::to_string(stage.instances) + " instances; the two numbers must be equal";
  }
  if (auto problem = rules::problem_of_environment(what, stage.command); !problem.empty()) {
    return problem;
  }
  for (std::size_t i = 0; i < stage.commands.size(); ++i) {
    auto problem =
        rules::problem_of_command(what + ", command " + std::to_string(i), stage.commands[i]);
    if (!problem.empty()) return problem;
  }
  return {};
}

std::string problem_of_stage(const StageSpec& stage, std::size_t index, std::uint32_t format) {
  auto id = rules::problem_of_id("the name of stage " + std::to_string(index + 1), stage.name);
  if (!id.empty()) return id;
  std::string what = "stage \"" + stage.name + "\"";
  const std::uint32_t most = format >= registry::format_of_conditions && is_array(stage)
                                 ? rules::array_tasks_max
                                 : rules::instances_max;
  if (stage.instances < 1 || stage.instances > most) {
    return what + " has " + std::to_string(stage.instances) + " instances; 1 to " +
           std::to_string(most) + " are right";
  }
  if (stage.attempts_max < 1 || stage.attempts_max > rules::attempts_limit) {
    return what + " has attempts_max " + std::to_string(stage.attempts_max) + "; 1 to " +
           std::to_string(rules::attempts_limit) + " are right";
  }
  if (auto problem = problem_of_commands(what, stage); !problem.empty()) return problem;
  if (auto problem = rules::problem_of_resources("the resources of " + what, stage.resources);
      !problem.empty()) {
    return problem;
  }
  return rules::problem_of_grace(what, stage.kill_grace);
}

// Checks that names are unique, that every `after` names another stage, and that there is no cycle:
// a stage is removed once all stages that it waits for are removed (Kahn 1962).
std::string problem_of_order(const std::vector<StageSpec>& stages) {
  std::map<std::string_view, std::size_t> index_of;
  for (std::size_t i = 0; i < stages.size(); ++i) {
    if (!index_of.emplace(stages[i].name, i).second) {
      return "two stages are named \"" + stages[i].name + "\"; names must differ";
    }
  }
  std::vector<std::vector<std::size_t>> followers(stages.size());
  std::vector<std::size_t> waits(stages.size());
  for (std::size_t i = 0; i < stages.size(); ++i) {
    for (const std::string& name : stages[i].after) {
      auto before = index_of.find(name);
      if (before == index_of.end()) {
        return "stage \"" + stages[i].name + "\" comes after \"" + name.substr(0, 60) +
               "\", which is not a stage of this job";
      }
      followers[before->second].push_back(i);
      ++waits[i];
    }
  }
  std::vector<std::size_t> ready;
  for (std::size_t i = 0; i < stages.size(); ++i) {
    if (waits[i] == 0) ready.push_back(i);
  }
  for (std::size_t next = 0; next < ready.size(); ++next) {
    for (std::size_t follower : followers[ready[next]]) {
      if (--waits[follower] == 0) ready.push_back(follower);
    }
  }
  for (std::size_t i = 0; i < stages.size(); ++i) {
    if (waits[i] != 0) {
      return "stage \"" + stages[i].name +
             "\" waits for itself through its `after`; the order of stages must have no circle";
    }
  }
  return {};
}

using StagesByName = std::map<std::string_view, const StageSpec*>;

// A stage names the executor of its tasks by the stage that runs it.
std::string problem_of_executor(const StagesByName& stages, const StageSpec& stage) {
  const std::string& name = stage.settings.executor;
  if (name.empty()) return {};
  const auto executor = stages.find(name);
  if (executor == stages.end() || !executor->second->settings.is_executor) {
    return "executor is \"" + name.substr(0, 60) +
           "\"; name a stage of this job that has is_executor";
  }
  if (std::ranges::find(stage.after, name) == stage.after.end()) return {};
  return "it comes after its executor, which must run at the same time; leave out `after`";
}

std::string problem_of_ordered_stage(const JobSpec& job, const StageSpec& stage) {
  if (job.kind != JobKind::service) return "ordered is only for kind = \"service\"";
  return stage.settings.gang ? "ordered and gang are set; instances start either one by one or all "
                               "together"
                             : "";
}

std::string problem_of_restarts(const JobSpec& job, const StageSpec& stage) {
  const std::vector<ConfigTemplate>& templates = stage.settings.templates;
  for (std::size_t i = 0; i < templates.size(); ++i) {
    const std::string problem = problem_of_own_restarts(templates[i], unqualified_name(job.name));
    if (!problem.empty()) return "templates[" + std::to_string(i) + "]." + problem;
  }
  return {};
}

// Returns the first setting that a service cannot have.
std::string_view only_for_batches(const TaskSettings& settings) {
  if (settings.when != StageCondition::succeeded) return "when";
  if (!settings.run_if.empty()) return "run_if";
  if (!settings.array.empty()) return "array";
  if (!settings.inputs.empty()) return "inputs";
  if (settings.running_max > 0) return "running_max";
  if (settings.keep_going) return "keep_going";
  if (settings.at_most_once) return "at_most_once";
  if (settings.ends_with_rank_0) return "ends_with_rank_0";
  if (!settings.retry_on.empty()) return "retry_on";
  if (settings.retry_delay > Duration::zero()) return "retry_delay";
  if (settings.stage_time_max > Duration::zero()) return "stage_time_max";
  return settings.outputs.empty() ? "" : "outputs";
}

// Returns the first setting that a batch cannot have.
std::string_view only_for_services(const TaskSettings& settings) {
  if (settings.image_volumes) return "image_volumes";
  if (settings.keep_files) return "keep_files";
  if (settings.restart_when != RestartCondition::always) return "restart_when";
  return settings.restart_limit > 0 ? "restart_limit" : "";
}

std::string problem_of_run_if(const StagesByName& stages, const StageSpec& stage) {
  for (const auto& [name, result] : stage.settings.run_if) {
    const auto before = stages.find(name);
    if (std::ranges::find(stage.after, name) == stage.after.end() || before == stages.end()) {
      return "run_if names \"" + name.substr(0, 60) + "\"; name a stage that is in `after`, too";
    }
    if (before->second->instances != 1) {
      return "run_if names \"" + name + "\", which has several tasks; only one has one result";
    }
  }
  return {};
}

// Such an alias can shadow any name in its segment, and all roles share the default project.
std::string problem_of_segment_aliases(const TaskSettings& settings) {
  if (!settings.project.empty() || settings.role.empty() || settings.role == "*") return {};
  for (const ServiceAlias& alias : settings.network.aliases) {
    if (alias.name.find("._") != alias.name.npos)
      return "the alias " + alias.name + " is for a segment, which needs a project or the role *";
  }
  return {};
}

std::string problem_of_batch_stage(const JobSpec& job, const StagesByName& stages,
                                   const StageSpec& stage) {
  const TaskSettings& settings = stage.settings;
  if (!settings.results_from.empty())
    return "results_from is set by the job scheduler; leave it out";
  if (!settings.files_from.empty()) return "files_from is set by the job scheduler; leave it out";
  if (job.kind != JobKind::batch) {
    const std::string_view name = only_for_batches(settings);
    return name.empty() ? "" : std::string(name) + " is only for kind = \"batch\"";
  }
  if (const std::string_view name = only_for_services(settings); !name.empty())
    return std::string(name) + " is only for kind = \"service\"";
  if (settings.at_most_once &&
      (stage.attempts_max > 1 || settings.gang || !settings.outputs.empty()))
    return "at_most_once excludes attempts, gang and outputs, with which tasks run again";
  if (settings.when != StageCondition::succeeded && stage.after.empty()) {
    return "when is set without `after`; name the stages that it is about";
  }
  std::uint64_t inputs = settings.inputs.size();
  if (!settings.array.empty()) {
    const auto count = count_array(settings.array);
    if (!count) return "array: " + count.error().context;
    inputs = *count;
  }
  if (is_array(stage) && inputs != stage.instances) {
    return "it has " + std::to_string(inputs) + " inputs and " + std::to_string(stage.instances) +
           " instances; the two numbers must be equal";
  }
  if (is_array(stage) && !stage.commands.empty()) {
    return "it has a list of commands and one of inputs; use one of them";
  }
  std::uint64_t with_files = 0;
  std::map<std::string, std::string_view> variables;
  for (const std::string& name : stage.after) {
    const auto other = variables.emplace(result_variable_of(name), name).first;
    if (other->second != name && stage.name != failure_hook_stage) {
      return "after has \"" + std::string(other->second) + "\" and \"" + name +
             "\", whose results would both be in " + other->first + "; rename one of these stages";
    }
    const StageSpec& before = *stages.at(name);
    if (!before.settings.outputs.empty()) with_files += before.instances;
  }
  if (with_files > tasks_with_files_max) {
    return "it gets the outputs of " + std::to_string(with_files) + " tasks; the most is " +
           std::to_string(tasks_with_files_max);
  }
  if (settings.gang && stage.instances > rules::instances_max) {
    return "gang is set for " + std::to_string(stage.instances) + " tasks; the most is " +
           std::to_string(rules::instances_max);
  }
  if (settings.ends_with_rank_0 && !settings.gang) return "ends_with_rank_0 needs gang = true";
  if (settings.gang && settings.running_max > 0) {
    return "gang and running_max are set; a gang starts all its tasks together";
  }
  return problem_of_run_if(stages, stage);
}

}  // namespace

bool is_array(const StageSpec& stage) {
  return !stage.settings.array.empty() || !stage.settings.inputs.empty();
}

std::string input_of(const StageSpec& stage, std::uint32_t index) {
  const TaskSettings& settings = stage.settings;
  if (!settings.array.empty()) return std::to_string(array_number(settings.array, index));
  return index < settings.inputs.size() ? settings.inputs[index] : "";
}

TaskSettings without_job_settings(const TaskSettings& all) {
  TaskSettings settings = SettingsWithoutInputs(all);
  settings.placement.clear();
  settings.colocate.clear();
  settings.colocate_resources.clear();
  settings.identity_rights.clear();
  settings.identity_lifetime = {};
  settings.submitter = {};
  settings.stop_delay = {};
  settings.role.clear();
  settings.task_class = {};
  settings.priority = {};
  settings.gang = {};
  settings.ends_with_rank_0 = {};
  settings.reserved = {};
  settings.ordered = {};
  settings.when = {};
  settings.run_if.clear();
  settings.array.clear();
  settings.running_max = {};
  settings.keep_going = {};
  settings.at_most_once = {};
  settings.retry_on.clear();
  settings.retry_delay = {};
  settings.retry_delay_max = {};
  settings.stage_time_max = {};
  settings.restart_when = {};
  settings.restart_limit = {};
  return settings;
}

bool is_discoverable(const JobSpec& job) {
  if (job.kind == JobKind::service) return true;
  if (job.stages.size() != 1) return false;
  const NetworkSettings& network = job.stages.front().settings.network;
  return !network.aliases.empty() || !network.publish.empty();
}

void clear_admission_fields(JobSpec& job) {
  job.host_network_stages.clear();
  for (StageSpec& stage : job.stages) {
    stage.assumed_resources = {};
    if (!stage.settings.project.empty()) stage.settings.role.clear();
  }
}

std::string_view to_string(JobState state) {
  switch (state) {
    case JobState::active: return "active";
    case JobState::stopping: return "stopping";
    case JobState::succeeded: return "succeeded";
    case JobState::failed: return "failed";
    case JobState::stopped: return "stopped";
    case JobState::skipped: return "skipped";
  }
  return "unknown";
}

bool is_terminal(JobState state) {
  return state != JobState::active && state != JobState::stopping;
}

const FrameworkId& jobs_framework() {
  static const FrameworkId id("jobs");
  return id;
}

std::string problem_of(const JobSpec& job) {
  constexpr std::uint32_t newest_rules = 10;
  if (auto problem = problem_of_applied(job, newest_rules); !problem.empty()) return problem;
  if (auto problem = problem_of(job.settings); !problem.empty()) return problem;
  if (job.kind != JobKind::batch && job.settings != JobSettings{}) {
    if (job.settings.abandon_after != Duration::zero()) return "abandon_after is only for batches";
    return "after_jobs, job_time_max, deadline and on_failure are only for kind = \"batch\"";
  }
  StagesByName stages;
  for (const StageSpec& stage : job.stages) stages.emplace(stage.name, &stage);
  std::size_t settings_size = 0;
  for (std::size_t i = 0; i < job.stages.size(); ++i) {
    const StageSpec& stage = job.stages[i];
    const bool is_new = !repeats_settings(job, i);
    if (is_new) settings_size = rules::size_of(without_job_settings(stage.settings));
    std::string problem = problem_of_task_sizes(stage, settings_size);
    if (!problem.empty()) return problem;
    if (is_new) problem = problem_of(stage.settings);
    if (problem.empty() && job.kind != JobKind::service && !stage.settings.allow_from.empty()) {
      problem = "allow_from is only for kind = \"service\"";
    }
    if (problem.empty() && job.stages.size() != 1 &&
        !(stage.settings.network.publish.empty() && stage.settings.network.aliases.empty())) {
      problem = "network.publish and network.aliases are only for jobs with one stage";
    }
    if (problem.empty()) problem = problem_of_segment_aliases(stage.settings);
    if (problem.empty()) problem = problem_of_check_ports(stage.settings, stage.resources);
    if (problem.empty()) problem = problem_of_volume_sizes(stage.settings, stage.resources);
    if (problem.empty()) problem = problem_of_memory(stage.settings, stage.resources);
    if (problem.empty()) problem = problem_of_executor(stages, stage);
    if (problem.empty() && stage.settings.ordered) problem = problem_of_ordered_stage(job, stage);
    if (problem.empty()) problem = problem_of_external_writers(stage.settings, stage.instances);
    if (problem.empty()) problem = problem_of_restarts(job, stage);
    if (problem.empty()) problem = problem_of_batch_stage(job, stages, stage);
    if (!problem.empty()) return "stage \"" + stage.name + "\": " + problem;
  }
  return {};
}

std::string problem_of_applied(const JobSpec& job, std::uint32_t format) {
  const auto id_rule =
      format >= registry::format_of_projects ? rules::problem_of_scoped_id : rules::problem_of_id;
  if (auto problem = id_rule("the job's id", job.id.value()); !problem.empty()) {
    return problem;
  }
  if (auto problem = rules::problem_of_text("the job's name", job.name); !problem.empty()) {
    return problem;
  }
  if (job.stages.empty()) return "the job has no stage; give it at least one";
  const std::size_t most =
      format >= registry::format_of_conditions ? stages_max : stages_max_before_9;
  if (job.stages.size() > most) {
    return "the job has " + std::to_string(job.stages.size()) + " stages; the most is " +
           std::to_string(most);
  }
  if (job.kind == JobKind::service && job.stages.size() != 1) {
    return "a service has exactly one stage; this one has " + std::to_string(job.stages.size());
  }
  if (job.kind != JobKind::service && !job.service.empty()) {
    return "a batch names a service that it is a version of; only services have versions";
  }
  if (job.kind == JobKind::service && !job.stages.front().after.empty()) {
    return "a service's stage has an `after`; it waits for nothing, leave it out";
  }
  std::size_t size = 64 + rules::size_of(job.id.value()) + rules::size_of(job.name) +
                     (job.service.empty() ? 0 : 8 + rules::size_of(job.service)) +
                     (job.settings == JobSettings{} ? 0 : rules::size_of(to_json(job.settings)));
  std::uint64_t tasks = 0;
  std::uint64_t in_arrays = 0;
  std::size_t settings_size = 0;
  for (std::size_t i = 0; i < job.stages.size(); ++i) {
    if (auto problem = problem_of_stage(job.stages[i], i, format); !problem.empty()) return problem;
    if (job.id.value().size() + job.stages[i].name.size() > job_and_stage_length_max) {
      return "the job's id and the name of stage \"" + job.stages[i].name +
             "\" have over 200 characters together; shorten one, since tasks are named after both";
    }
    if (!repeats_settings(job, i)) settings_size = rules::size_of(job.stages[i].settings);
    size += encoded_size(job.stages[i], settings_size);
    (format >= registry::format_of_conditions && is_array(job.stages[i]) ? in_arrays : tasks) +=
        job.stages[i].instances;
  }
  if (in_arrays > rules::array_tasks_max) {
    return "the job's arrays have " + std::to_string(in_arrays) + " tasks in all; the most is " +
           std::to_string(rules::array_tasks_max);
  }
  if (tasks > job_tasks_max) {
    return "the job has " + std::to_string(tasks) + " tasks in all; the most is " +
           std::to_string(job_tasks_max);
  }
  const std::size_t size_max =
      format >= registry::format_of_conditions ? rules::job_size_max : rules::spec_size_max;
  if (auto problem = rules::problem_of_size("the job's spec", size, size_max); !problem.empty()) {
    return problem;
  }
  return problem_of_order(job.stages);
}

const std::string& role_of(const StageSpec& stage) {
  static const std::string everybody = "*";
  return stage.settings.role.empty() ? everybody : stage.settings.role;
}

std::string role_of(const JobSpec& job) {
  if (job.stages.empty()) return "";
  std::string_view common = role_of(job.stages.front());
  for (const StageSpec& stage : job.stages) {
    const std::string& role = role_of(stage);
    if (role == "*") return "";
    while (!rules::is_role_within(role, common)) common = rules::role_around(common);
  }
  return std::string(common);
}

}  // namespace cluster
