// How important the tasks of jobs are, and on whose account they run
// (docs/operations/quotas-and-priorities.md). Pure.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <set>
#include <string>

#include "api/model/job.hpp"
#include "api/model/records.hpp"
#include "cluster/allocator.hpp"

namespace cluster {

// The highest is the most important.
struct Importance {
  TaskClass task_class = TaskClass::batch;  // Never `standard`.
  std::uint32_t priority = 0;

  friend bool operator==(const Importance&, const Importance&) = default;
  friend auto operator<=>(const Importance&, const Importance&) = default;
};

// Decides who is placed first, and whose place a waiting task may take. Without a class, services
// wait like batches.
Importance importance_of_waiting(const StageSpec&);
// Decides who may take the place of a running task. Without a class, services are production.
Importance importance_of_running(const JobSpec&, std::size_t stage);

// True if the stage's tasks may take others' places: they have a class or priority, and not the
// lowest.
bool may_evict(const StageSpec&);
// True for a service without a class, which may preempt best-effort tasks even without `may_evict`.
bool preempts_by_default(const JobSpec&, std::size_t stage);
// True if a waiting task of the stage outranks a running task, and may therefore preempt it.
bool may_preempt(const JobSpec&, std::size_t stage, const Importance& running);

inline bool is_best_effort(const StageSpec& stage) {
  return stage.settings.task_class == TaskClass::best_effort;
}

Account account_of(const JobSpec&, std::size_t stage);

// Says why the job is more important than the role `of` allows; "" if it is not. Only stages of
// this role and those within it count.
std::string problem_of_importance(const JobSpec&, const std::string& of, const ImportanceLimit&);
std::set<std::string> roles_around(const JobSpec&);  // Also those of its stages.
// The same for all roles. `roles` is a table of RoleRecord.
template <class Roles>
std::string problem_of_importance(const JobSpec& job, const Roles& roles) {
  for (const std::string& name : roles_around(job)) {
    const RoleRecord* role = roles.get(name);
    if (role == nullptr || role->importance == ImportanceLimit()) continue;
    std::string problem = problem_of_importance(job, name, role->importance);
    if (!problem.empty()) return problem;
  }
  return {};
}

}  // namespace cluster
