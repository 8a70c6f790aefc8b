#include "master/operator/queries/task_query.hpp"

#include <algorithm>
#include <iterator>
#include <nlohmann/json.hpp>
#include <optional>
#include <utility>
#include <vector>

#include "api/lists/json/object_json.hpp"
#include "api/lists/standing.hpp"
#include "api/model/hidden_values.hpp"
#include "api/wire/spec_codec.hpp"
#include "base/reasons/reasons.hpp"
#include "base/task/framework_names.hpp"
#include "base/text/json_text.hpp"
#include "master/operator/queries/tasks_of_view.hpp"
#include "master/operator/request.hpp"
#include "master/parts/activity.hpp"
#include "master/state/access_objects.hpp"
#include "master/state/job_lookup.hpp"

namespace cluster::operators {
namespace {

using registry::CallerRights;

bool may_view(const ClusterState& state, const CallerRights& rights, const TaskRecord& task) {
  return rights.allows(
      Right::view, registry::object_of(state.tables(), task.job, state.find(task.key.framework)));
}

bool is_wanted_task(const TaskKey& wanted, const TaskKey& key) {
  return (!wanted.framework || key.framework == wanted.framework) &&
         key.task.value() == id_in_framework(key.framework.value(), wanted.task.value());
}

// Returns the last task with this key that has ended, or null.
const TaskRecord* find_ended(const ClusterState& state, const CallerRights& rights,
                             const TaskKey& wanted) {
  const TaskHistory& history = state.history();
  const auto found = std::find_if(history.rbegin(), history.rend(), [&](const TaskRecord& row) {
    return is_wanted_task(wanted, row.key) && may_view(state, rights, row);
  });
  return found == history.rend() ? nullptr : &*found;
}

Error no_task(const TaskKey& key) {
  const std::string framework = key.framework ? key.framework.value() + "/" : "";
  return reasons::not_found("task", key.task.value(), "no task " + framework + key.task.value());
}

// How long a task of a job waited for an offer: since the job was submitted, or since the last
// attempt ended. None if that is no longer known.
std::optional<wire::TaskSpan> wait_of(const ClusterState& state, const TaskRecord& task) {
  const JobRecord* job = task.job ? state.find(task.job->job) : nullptr;
  if (job == nullptr) return std::nullopt;
  WallTime since = job->submitted_at;
  if (task.job->attempt > 1) since = job->tasks[task.job->stage][task.job->index].ended_at;
  if (since == WallTime{} || since > task.launched_at) return std::nullopt;
  return wire::TaskSpan{.name = "wait", .begins = since, .ends = task.launched_at};
}

// Returns what the task has written to the file CLUSTER_RESULT.
Bytes result_of_attempt(const JobRecord* job, const JobRef& ref) {
  if (job == nullptr || ref.stage >= job->tasks.size() || ref.index >= job->tasks[ref.stage].size())
    return {};
  const JobTask& task = job->tasks[ref.stage][ref.index];
  return task.attempt == ref.attempt ? task.output->result : Bytes();
}

Bytes without_values(const Bytes& bytes) {
  auto spec = wire::decode_task_spec(bytes.view());
  if (bytes.empty() || !spec) return {};
  hide_values(*spec);
  spec->command.environment.clear();
  for (TaskContainer& container : spec->settings.containers) container.environment.clear();
  return wire::encode(*spec);
}

// The history can outlive a job. A later job with the same id does not inherit its output.
AccessObject owner_of_task_files(const ClusterState& state, const TaskRecord& task) {
  const JobRecord* job = task.job ? state.find(task.job->job) : nullptr;
  if (job != nullptr && is_terminal(task.status.state) && task.launched_at < job->submitted_at)
    return registry::object_of(task.job, nullptr);
  return registry::object_of(state.tables(), task.job, state.find(task.key.framework));
}

// The view is taken after the request has arrived, so the task may have been launched in between.
wire::AdminBody answer_if_launched(const TaskKey& wanted, const View& view,
                                   const CallerRights& rights) {
  const TasksOfView tasks(view, rights);
  std::optional<KnownTask> found;
  if (const auto launched = tasks.with_id(wanted); !launched.empty()) found = launched.front();
  tasks.each({.waiting = false, .launched = false}, [&](const KnownTask& task) {
    if (!found && is_wanted_task(wanted, task.key())) found = task;
    return !found;
  });
  if (!found) return wire::Failure{no_task(wanted)};
  const TaskRecord& task = *found->record;
  const AccessObject object = registry::object_of(view.state, task.job, found->framework);
  wire::TaskAnswer answer{.row = tasks.row(*found),
                          .role = tasks.role_of(*found),
                          .spec = rights.allows(Right::exec, object)
                                      ? task.own_spec()
                                      : without_values(task.own_spec()),
                          .steps = {{.state = TaskState::staging, .at = task.launched_at}}};
  std::ranges::copy(found->steps(), std::back_inserter(answer.steps));
  if (task.job && rights.allows(Right::output, object)) {
    answer.row.status.data = result_of_attempt(view.state.jobs.get(task.job->job), *task.job);
  }
  return answer;
}

}  // namespace

Result<const TaskRecord*> task_for(const ClusterState& state, const Caller& caller, Right right,
                                   const TaskKey& key) {
  const registry::AccessControl access(state);
  if (!access.rights_of(caller).allows_some(right)) {
    return access.denial_without_object(caller, right).as(Errc::permission);
  }
  const TaskRecord* task = state.find(key);
  if (task == nullptr) {
    const TaskHistory& history = state.history();
    const auto ended = std::find_if(history.rbegin(), history.rend(),
                                    [&](const TaskRecord& one) { return one.key == key; });
    if (ended != history.rend()) task = &*ended;
  }
  if (task == nullptr) return no_task(key);
  const AccessObject object = owner_of_task_files(state, *task);
  if (access.allows(caller, right, object)) return task;
  if (!access.allows(caller, Right::view, object)) return no_task(key);
  return access.denial(caller, right, object).as(Errc::permission);
}

Result<TaskKey> find_task(const ClusterState& state, const CallerRights& rights,
                          const TaskKey& wanted) {
  std::vector<TaskKey> found;
  const auto add = [&](const FrameworkId& framework) {
    const TaskKey key{framework,
                      TaskId(std::string(id_in_framework(framework.value(), wanted.task.value())))};
    const TaskRecord* task = state.find(key);
    if (task != nullptr && may_view(state, rights, *task)) found.push_back(key);
  };
  if (wanted.framework) {
    add(wanted.framework);
  } else {
    for (const auto& [framework, record] : state.frameworks()) add(framework);
  }
  if (found.size() == 1) return found.front();
  if (found.empty()) {
    const TaskRecord* ended = find_ended(state, rights, wanted);
    return ended == nullptr ? Result<TaskKey>(no_task(wanted)) : ended->key;
  }
  std::string frameworks;
  for (const TaskKey& key : found) frameworks += " " + key.framework.value();
  return Error{Errc::invalid_argument, "several frameworks have a task " + wanted.task.value() +
                                           "; name one of" + frameworks};
}

wire::TaskAnswer answer(const ClusterState& state, const master::Core& core,
                        const CallerRights& rights, const TaskKey& key) {
  const TaskRecord* living = state.find(key);
  const TaskRecord& task = living == nullptr ? *find_ended(state, rights, key) : *living;
  const FrameworkRecord* framework = state.find(key.framework);
  const bool may_exec =
      rights.allows(Right::exec, registry::object_of(state.tables(), task.job, framework));
  const TaskStatus status = living == nullptr ? task.status : core.status_of(task);
  wire::TaskAnswer answer{
      .row = task_row({.record = &task, .status = &status}, state.find(task.agent)),
      .role = framework == nullptr ? "" : framework->role,
      .spec = may_exec ? task.own_spec() : without_values(task.own_spec()),
      .steps = {{.state = TaskState::staging, .at = task.launched_at}}};
  if (const StageSpec* stage = registry::stage_of(state.tables(), task.job)) {
    answer.row.standing = standing_of(stage);
    answer.row.input = visible_input(stage, task.job, [&] { return may_exec; });
    answer.role = answer.row.standing.role;
  }
  locate_task_files(state.tables(), task, answer.row);
  if (task.job) answer.row.status.data = {};
  if (rights.allows(Right::output, registry::object_of(state.tables(), task.job, framework)) &&
      task.job) {
    answer.row.status.data = result_of_attempt(state.find(task.job->job), *task.job);
  }
  const master::Activity& activity = core.activity();
  std::vector<TaskDetails::Step> steps = task.details->steps;
  if (steps.empty()) steps = activity.steps_of(key);
  // The masters end a lost task without a report of its agent.
  if (status.state != (steps.empty() ? TaskState::staging : steps.back().state)) {
    steps.push_back({.state = status.state, .at = status.at});
  }
  std::ranges::move(steps, std::back_inserter(answer.steps));
  if (auto wait = wait_of(state, task)) answer.spans.push_back(*std::move(wait));
  std::ranges::copy(activity.spans_of(key), std::back_inserter(answer.spans));
  return answer;
}

wire::AdminBody answer(const wire::GetTask& request, const View& view, const CallerRights& rights) {
  const auto row = std::ranges::find(view.waiting, request.task.task,
                                     [](const wire::TaskRow& one) { return one.key.task; });
  const bool is_found =
      row != view.waiting.end() &&
      (!request.task.framework || request.task.framework == row->key.framework) &&
      rights.allows(Right::view, registry::object_of(view.state, row->job, nullptr));
  if (!is_found) return answer_if_launched(request.task, view, rights);
  wire::TaskAnswer answer{.row = OfferHolders(view, rights).explained(*row)};
  const StageSpec* stage = registry::stage_of(view.state, row->job);
  answer.row.standing = standing_of(stage);
  answer.row.input = visible_input(stage, row->job, [&] {
    return rights.allows(Right::exec, registry::object_of(view.state, row->job, nullptr));
  });
  answer.role = answer.row.standing.role;
  return answer;
}

}  // namespace cluster::operators
