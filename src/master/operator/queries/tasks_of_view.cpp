#include "master/operator/queries/tasks_of_view.hpp"

#include "api/lists/standing.hpp"
#include "master/state/access_objects.hpp"
#include "master/state/job_lookup.hpp"

namespace cluster::operators {

wire::TaskRow task_row(const KnownTask& task, const AgentRecord* agent) {
  const TaskRecord& record = *task.record;
  wire::TaskRow row{.key = record.key,
                    .name = record.name,
                    .agent = record.agent,
                    .resources = record.resources,
                    .status = *task.status,
                    .job = record.job,
                    .launched_at = record.launched_at,
                    .address = record.details->address};
  row.status.state = task.state();
  if (agent != nullptr) {
    row.hostname = agent->hostname;
    row.agent_endpoint = agent->endpoint;
  }
  return row;
}

TasksOfView::TasksOfView(const View& view, const registry::CallerRights& rights)
    : view_(view),
      rights_(rights),
      sees_all_(rights.allows(Right::view, {})),
      holders_(view, rights) {
  for (const auto& [id, framework] : view.state.frameworks) frameworks_.emplace(id, &framework);
}

std::size_t TasksOfView::size() const {
  return view_.waiting.size() + view_.state.tasks.size() + view_.state.history.size();
}

const AgentRecord* TasksOfView::agent_of(const KnownTask& task) const {
  if (task.record == nullptr) return nullptr;
  const AgentId& id = task.record->agent;
  const auto [known, is_new] = agent_by_text_.try_emplace(&id.value(), nullptr);
  if (is_new) known->second = view_.state.agents.get(id);
  return known->second;
}

const StageSpec* TasksOfView::stage_of(const KnownTask& task) const {
  const std::optional<JobRef>& ref = task.job();
  if (!ref) return nullptr;
  const auto [known, is_new] = job_by_text_.try_emplace(&ref->job.value(), nullptr);
  if (is_new) known->second = view_.state.jobs.get(ref->job);
  const JobRecord* job = known->second;
  return job == nullptr || ref->stage >= job->spec.stages.size() ? nullptr
                                                                 : &job->spec.stages[ref->stage];
}

const std::string& TasksOfView::role_of(const KnownTask& task) const {
  static const std::string none;
  if (const StageSpec* stage = stage_of(task)) return cluster::role_of(*stage);
  return task.framework == nullptr ? none : task.framework->role;
}

wire::TaskRow TasksOfView::row(const KnownTask& task) const {
  wire::TaskRow row =
      task.record == nullptr ? holders_.explained(*task.waiting) : task_row(task, agent_of(task));
  if (task.record != nullptr) locate_task_files(view_.state, *task.record, row);
  if (row.job) row.status.data = {};  // It is the result, which needs the permission `output`.
  row.input = shown_input(stage_of(task), row.job);
  row.standing = standing_of(stage_of(task));
  if (row.standing.role.empty()) row.standing.role = role_of(task);
  return row;
}

bool TasksOfView::is_visible(const std::optional<JobRef>& job,
                             const FrameworkRecord* framework) const {
  if (sees_all_) return true;
  if (!job && framework == nullptr) return false;
  const std::string& owner = job ? job->job.value() : framework->id.value();
  const auto [known, is_new] = visible_.try_emplace(&owner, false);
  if (is_new) {
    known->second = rights_.allows(Right::view, registry::object_of(view_.state, job, framework));
  }
  return known->second;
}

}  // namespace cluster::operators
