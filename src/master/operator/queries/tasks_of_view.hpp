// The tasks of a view: those that wait, those of the state with the latest reports of their agents,
// and the history. Records are not copied, because there may be a million tasks, and most answers
// show few of them. Pure.
#pragma once

#include <cstddef>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "api/model/hidden_values.hpp"
#include "master/operator/queries/offer_holders.hpp"
#include "master/operator/queries/queries.hpp"
#include "master/state/access_control.hpp"
#include "master/state/file_holders.hpp"

namespace cluster::operators {

// The leading master knows this of one task. It refers to the view or the state.
struct KnownTask {
  const TaskRecord* record = nullptr;      // Null: the task was not launched yet.
  const wire::TaskRow* waiting = nullptr;  // Set if there is no record.
  const TaskStatus* status = nullptr;      // The latest that is known.
  // Only for tasks of a view. Null: no agent has reported the task to this leader.
  const master::LivingTask* living = nullptr;
  const FrameworkRecord* framework = nullptr;  // Null: it is not known.

  const TaskKey& key() const { return record != nullptr ? record->key : waiting->key; }
  const std::string& name() const { return record != nullptr ? record->name : waiting->name; }
  const std::optional<JobRef>& job() const {
    return record != nullptr ? record->job : waiting->job;
  }
  // Its earlier statuses, and the time of the latest. The task must have a record.
  const std::vector<TaskDetails::Step>& steps() const {
    return living != nullptr ? living->steps : record->details->steps;
  }
  // That of `status`, or `killing` after a request to kill.
  TaskState state() const {
    const bool is_killed =
        record != nullptr && record->kill_requested && !is_terminal(status->state);
    return is_killed ? TaskState::killing : status->state;
  }
};

// Makes the row of a task that has a record, without its standing. `agent` is that of the task, or
// null if it is not known.
wire::TaskRow task_row(const KnownTask&, const AgentRecord* agent);

// Tells readers where the files of an ended task of a job are. Takes the tables or a view.
template <class Tables>
void locate_task_files(const Tables& tables, const TaskRecord& task, wire::TaskRow& row) {
  if (!task.job || !is_terminal(task.status.state)) return;
  const auto find = [&](const AgentId& id) {
    const AgentRecord* agent = id ? tables.agents.get(id) : nullptr;
    return registry::may_hold_files(agent) ? agent : nullptr;
  };
  const AgentRecord* own = find(task.agent);
  const AgentRecord* holder = nullptr;
  for (const AgentId& id : registry::holders_of(tables.jobs.get(task.job->job), task)) {
    const AgentRecord* next = find(id);
    const bool is_reachable = next != nullptr && next->state == AgentRecord::State::registered;
    if (holder == nullptr || is_reachable) holder = next;
    if (is_reachable) break;
  }
  row.is_agent_gone = own == nullptr;
  // The task's own agent has kept its copy.
  if (holder == nullptr || (own != nullptr && holder->state != AgentRecord::State::registered))
    return;
  row.holder = holder->id;
  row.holder_address = to_string(holder->endpoint);
}

// Returns the input for a task's row. Texts need the right `exec`, unlike the numbers of an array.
template <class MayExec>
std::string visible_input(const StageSpec* stage, const std::optional<JobRef>& task,
                          MayExec may_exec) {
  const bool is_hidden = stage != nullptr && !stage->settings.inputs.empty() && !may_exec();
  return is_hidden ? std::string(hidden_value) : shown_input(stage, task);
}

struct TaskFilter {
  JobId job{};           // Empty: all tasks.
  bool waiting = true;   // Tasks that were not launched yet.
  bool launched = true;  // Tasks that run, or whose end was not acknowledged.
  bool ended = true;     // False: leaves out those of them that have ended.
  std::size_t history_max = static_cast<std::size_t>(-1);
  std::string project{};  // Empty: all projects.
  bool running = true;    // False: leaves out the launched tasks that have not ended.
  // Leaves out this key and lesser ones. Their rows still count for `history_max`.
  std::optional<TaskKey> after{};
};

// The ids of the project's jobs and their tasks begin with this. It is empty for the default
// project.
std::string id_prefix_of_project(const std::string& project);
bool is_task_in_project(const TaskKey&, const std::string& project);
// Returns the tasks of the state whose records say more than that they were launched, such as an
// end or a request to kill. They are ordered by key, and usually few.
std::vector<const TaskRecord*> marked_tasks(const View&);

class TasksOfView {
 public:
  // Both must outlive this object.
  TasksOfView(const View&, const registry::CallerRights&);
  TasksOfView(const TasksOfView&) = delete;
  TasksOfView& operator=(const TasksOfView&) = delete;

  // Calls `use(task)` for the tasks that the caller may view, until it returns false: first for
  // those that wait, then for those of the state, then for the history, latest first.
  template <class Use>
  void each(const TaskFilter&, Use use) const;

  // Returns the visible tasks of the state with this id, in any framework unless the key has one.
  std::vector<KnownTask> with_id(const TaskKey&) const;

  bool sees_all() const { return sees_all_; }  // The caller may view every task.
  std::size_t size() const;                    // Counts every task.
  const AgentRecord* agent_of(const KnownTask&) const;
  const StageSpec* stage_of(const KnownTask&) const;   // Null: see `registry::stage_of`.
  const std::string& role_of(const KnownTask&) const;  // Empty: it is not known.
  bool may_exec(const JobRef&) const;
  std::string input_of(const KnownTask&) const;  // See `visible_input`.
  wire::TaskRow row(const KnownTask&) const;

 private:
  using UseRecord = std::function<bool(const TaskRecord&)>;
  // Visits a superset of the state's tasks that the filter chooses. Returns false if `use` has.
  bool each_candidate(const TaskFilter&, const UseRecord& use) const;
  bool is_visible(const std::optional<JobRef>&, const FrameworkRecord*) const;

  const View& view_;
  const registry::CallerRights& rights_;
  const bool sees_all_;
  const OfferHolders holders_;
  std::unordered_map<FrameworkId, const FrameworkRecord*> frameworks_;
  // The others are filled when they are needed. Most tasks of one agent, job or framework share the
  // text of its id, whose address is the key.
  mutable std::unordered_map<const std::string*, const AgentRecord*> agent_by_text_;
  mutable std::unordered_map<const std::string*, const JobRecord*> job_by_text_;
  mutable std::unordered_map<const std::string*, bool> visible_;
  mutable std::unordered_map<const std::string*, bool> may_exec_;
};

template <class Use>
void TasksOfView::each(const TaskFilter& filter, Use use) const {
  KnownTask task;
  const auto is_chosen = [&](const auto& row) {
    if (!filter.job.empty() && (!row.job || row.job->job != filter.job)) return false;
    if (!filter.project.empty() && !is_task_in_project(row.key, filter.project)) return false;
    // Most tasks have the framework of the last one.
    if (task.framework == nullptr || task.framework->id != row.key.framework) {
      const auto found = frameworks_.find(row.key.framework);
      task.framework = found == frameworks_.end() ? nullptr : found->second;
    }
    return is_visible(row.job, task.framework);
  };

  const auto is_due = [&](const TaskKey& key) { return !filter.after || *filter.after < key; };

  if (filter.waiting) {
    for (const wire::TaskRow& row : view_.waiting) {
      task.waiting = &row;
      task.status = &row.status;
      if (is_due(row.key) && is_chosen(row) && !use(task)) return;
    }
    task.waiting = nullptr;
  }
  if (filter.launched) {
    auto living = view_.live.tasks.begin();  // Both tables are sorted by their keys.
    const bool goes_on = each_candidate(filter, [&](const TaskRecord& record) {
      const TaskKey& key = record.key;
      const bool is_wanted_state = is_terminal(record.status.state) ? filter.ended : filter.running;
      if (!is_wanted_state || !is_due(key) || !is_chosen(record)) return true;
      const auto is_behind = [&] {
        return living != view_.live.tasks.end() && living->first < key;
      };
      if (is_behind()) ++living;
      if (is_behind()) living = view_.live.tasks.lower_bound(key);
      task.record = &record;
      task.status = &record.status;
      const bool is_reported = living != view_.live.tasks.end() && living->first == key;
      task.living = is_reported ? &(*living).second : nullptr;
      if (is_reported && task.living->latest) task.status = &*task.living->latest;
      return static_cast<bool>(use(task));
    });
    if (!goes_on) return;
    task.living = nullptr;
  }
  std::size_t room = filter.history_max;
  const TaskHistory& history = view_.state.history;
  for (auto record = history.rbegin(); record != history.rend() && room > 0; ++record) {
    if (!is_chosen(*record)) continue;
    task.record = &*record;
    task.status = &record->status;
    if (is_due(record->key) && !use(task)) return;
    --room;
  }
}

}  // namespace cluster::operators
