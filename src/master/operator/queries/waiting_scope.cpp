#include "master/operator/queries/waiting_scope.hpp"

#include "api/lists/task_names.hpp"
#include "api/model/task_counts.hpp"
#include "api/wire/service_messages.hpp"
#include "base/task/spec_rules.hpp"
#include "master/operator/queries/tasks_of_view.hpp"

namespace cluster::operators {
namespace {

void add_waiting_jobs(WaitingScope& scope, const ClusterState& state, const std::string& project) {
  const std::string prefix = id_prefix_of_project(project);
  if (prefix.empty()) return;
  std::uint64_t rows = 0;
  for (auto at = state.jobs().lower_bound(JobId(prefix));
       at != state.jobs().end() && rows < waiting_rows_max; ++at) {
    const JobRecord& job = (*at).second;
    if (!job.spec.id.value().starts_with(prefix)) break;
    if (job.state != JobState::active || cluster::count_tasks(job).waiting == 0) continue;
    scope.add_name(job.spec.id.value());
    rows += job.tasks.size();  // Each stage of a named job gets a row.
  }
}

}  // namespace

void WaitingScope::add(const wire::AdminBody& query, const registry::CallerRights& rights,
                       const ClusterState& state) {
  const auto add_list = [&](const JobId& job, const std::string& project) {
    if (job) return add_name(job.value());
    // The queues of other projects must not hide a member's tasks.
    add_waiting_jobs(*this, state, project.empty() ? rights.only_project() : project);
    has_others = has_others || id_prefix_of_project(project).empty();
  };
  if (const auto* get = query.get_if<wire::GetTasks>()) add_list(get->job, "");
  if (const auto* get = query.get_if<wire::SearchTasks>()) add_list(get->job, get->project);
  if (const auto* get = query.get_if<wire::GetTask>()) add_name(get->task.task.value());
  if (const auto* get = query.get_if<wire::GetExplanation>()) add_name(get->name);
  if (const auto* get = query.get_if<wire::ResolveTask>()) {
    add_name(get->name);
    for (const std::string& job : job_ids_within(task_key_of(get->name).task.value())) {
      if (state.find(JobId(job)) != nullptr) add_name(job);
    }
  }
}

void WaitingScope::add_name(const std::string& name) {
  if (!name.empty() && name.size() <= rules::text_length_max) names.insert(name);
}

}  // namespace cluster::operators
