#include "api/model/importance.hpp"

#include "base/task/spec_rules.hpp"
#include "base/task/task_settings_fields.hpp"

namespace cluster {

Importance importance_of_waiting(const StageSpec& stage) {
  const TaskSettings& settings = stage.settings;
  const bool has_class = settings.task_class != TaskClass::standard;
  return {has_class ? settings.task_class : TaskClass::batch, settings.priority};
}

Importance importance_of_running(const JobSpec& job, std::size_t stage) {
  Importance importance = importance_of_waiting(job.stages[stage]);
  const bool has_class = job.stages[stage].settings.task_class != TaskClass::standard;
  if (!has_class && job.kind == JobKind::service) importance.task_class = TaskClass::production;
  return importance;
}

bool may_evict(const StageSpec& stage) {
  const TaskClass its_class = stage.settings.task_class;
  return its_class == TaskClass::batch || its_class == TaskClass::production ||
         stage.settings.priority > 0;
}

bool preempts_by_default(const JobSpec& job, std::size_t stage) {
  return job.kind == JobKind::service &&
         job.stages[stage].settings.task_class == TaskClass::standard;
}

bool may_preempt(const JobSpec& job, std::size_t stage, const Importance& running) {
  const StageSpec& spec = job.stages[stage];
  if (may_evict(spec)) return running < importance_of_waiting(spec);
  return preempts_by_default(job, stage) && running.task_class == TaskClass::best_effort;
}

Account account_of(const JobSpec& job, std::size_t stage) {
  const bool is_production = importance_of_running(job, stage).task_class == TaskClass::production;
  return {.role = job.stages[stage].settings.role,
          .is_evictable = !is_production,
          .is_best_effort = is_best_effort(job.stages[stage])};
}

std::set<std::string> roles_around(const JobSpec& job) {
  std::set<std::string> roles;
  for (const StageSpec& stage : job.stages) {
    for (std::string_view role = role_of(stage); !role.empty(); role = rules::role_around(role))
      roles.emplace(role);
  }
  return roles;
}

std::string problem_of_importance(const JobSpec& job, const std::string& of,
                                  const ImportanceLimit& most) {
  for (std::size_t i = 0; i < job.stages.size(); ++i) {
    const TaskSettings& settings = job.stages[i].settings;
    const std::string role = settings.role.empty() ? "*" : settings.role;
    if (!rules::is_role_within(role, of)) continue;
    const TaskClass its = importance_of_running(job, i).task_class;
    if (most.task_class != TaskClass::standard && its > most.task_class) {
      const std::string highest(word_of(most.task_class));
      const bool is_named = settings.task_class != TaskClass::standard;
      return "the highest class for role " + of + " is \"" + highest + "\", and the job " +
             (is_named ? "has" : "counts as") + " \"" + std::string(word_of(its)) +
             "\"; write class = \"" + highest + "\"";
    }
    if (most.has_priority && settings.priority > most.priority) {
      return "the highest priority for role " + of + " is " + std::to_string(most.priority) +
             ", and the job has " + std::to_string(settings.priority);
    }
  }
  return {};
}

}  // namespace cluster
