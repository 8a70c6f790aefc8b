#include "master/operator/queries/tasks_of_view.hpp"

#include <algorithm>

#include "api/lists/standing.hpp"
#include "base/task/framework_names.hpp"
#include "master/state/access_objects.hpp"
#include "master/state/job_lookup.hpp"

namespace cluster::operators {
namespace {

struct MarkedTasks {
  void add(const TaskRecord& task) {
    if (task.kill_requested || task.status.state != TaskState::staging) tasks.push_back(&task);
  }
  std::vector<const TaskRecord*> tasks;
};

// Groups adjacent tasks of one job or framework. A caller may view all of a group or none.
struct TasksByOwner {
  void add(const TaskRecord& task) {
    const auto has_same_owner = [&](const TaskRecord& other) {
      if (task.job && other.job) return task.job->job == other.job->job;
      return !task.job && !other.job && task.key.framework == other.key.framework;
    };
    if (groups.empty() || !has_same_owner(*groups.back().back())) groups.emplace_back();
    groups.back().push_back(&task);
  }
  std::vector<std::vector<const TaskRecord*>> groups;
};

}  // namespace

std::string id_prefix_of_project(const std::string& project) {
  return project.empty() || project == default_project ? "" : project + project_separator;
}

bool is_task_in_project(const TaskKey& key, const std::string& project) {
  const std::string_view of_framework = project_of_framework(key.framework.value());
  return of_framework.empty() ? is_in_project(project, key.task.value()) : of_framework == project;
}

std::vector<const TaskRecord*> marked_tasks(const View& view) {
  std::vector<const TaskRecord*> all;
  view.state.tasks.for_each_summary<MarkedTasks>([&](const MarkedTasks& part) {
    all.insert(all.end(), part.tasks.begin(), part.tasks.end());
  });
  return all;
}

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

bool TasksOfView::each_candidate(const TaskFilter& filter, const UseRecord& use) const {
  if (!filter.running) {
    return std::ranges::all_of(marked_tasks(view_), [&](const auto* task) { return use(*task); });
  }
  const auto& tasks = view_.state.tasks;
  // An empty framework stands for the whole table.
  const auto each_with = [&](const FrameworkId& framework, const std::string& prefix) {
    const TaskKey first{framework, TaskId(prefix)};
    auto at = tasks.lower_bound(std::max(first, filter.after.value_or(first)));
    for (; at != tasks.end(); ++at) {
      const TaskRecord& task = (*at).second;
      if (framework &&
          (task.key.framework != framework || !task.key.task.value().starts_with(prefix)))
        break;
      if (!use(task)) return false;
    }
    return true;
  };
  if (filter.job) return each_with(jobs_framework(), filter.job.value() + ".");
  const std::string prefix = id_prefix_of_project(filter.project);
  if (prefix.empty() && sees_all_) return each_with({}, "");
  if (prefix.empty()) {
    bool goes_on = true;
    tasks.for_each_summary<TasksByOwner>([&](const TasksByOwner& part) {
      for (const auto& group : part.groups) {
        const TaskRecord& last = *group.back();
        if (!goes_on || (filter.after && last.key <= *filter.after)) continue;
        const auto known = frameworks_.find(last.key.framework);
        if (!is_visible(last.job, known == frameworks_.end() ? nullptr : known->second)) continue;
        goes_on = std::ranges::all_of(group, [&](const auto* task) { return use(*task); });
      }
    });
    return goes_on;
  }
  for (const auto& [id, framework] : view_.state.frameworks) {
    if (!each_with(id, project_of_framework(id.value()) == filter.project ? "" : prefix))
      return false;
  }
  return true;
}

std::vector<KnownTask> TasksOfView::with_id(const TaskKey& wanted) const {
  std::vector<KnownTask> found;
  for (const auto& [id, framework] : view_.state.frameworks) {
    if (wanted.framework && wanted.framework != id) continue;
    const TaskKey key{id, TaskId(std::string(id_in_framework(id.value(), wanted.task.value())))};
    const TaskRecord* record = view_.state.tasks.get(key);
    if (record == nullptr || !is_visible(record->job, &framework)) continue;
    const master::LivingTask* living = view_.live.tasks.get(key);
    found.push_back(
        {.record = record,
         .status = living != nullptr && living->latest ? &*living->latest : &record->status,
         .living = living,
         .framework = &framework});
  }
  return found;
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

bool TasksOfView::may_exec(const JobRef& task) const {
  const auto [known, is_new] = may_exec_.try_emplace(&task.job.value(), false);
  if (is_new)
    known->second = rights_.allows(Right::exec, registry::object_of(view_.state, task, nullptr));
  return known->second;
}

std::string TasksOfView::input_of(const KnownTask& task) const {
  return visible_input(stage_of(task), task.job(), [&] { return may_exec(*task.job()); });
}

wire::TaskRow TasksOfView::row(const KnownTask& task) const {
  wire::TaskRow row =
      task.record == nullptr ? holders_.explained(*task.waiting) : task_row(task, agent_of(task));
  if (task.record != nullptr) locate_task_files(view_.state, *task.record, row);
  if (row.job) row.status.data = {};  // It is the result, which needs the permission `output`.
  row.input = input_of(task);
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
