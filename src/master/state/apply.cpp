#include "master/state/apply.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

#include "api/model/format.hpp"
#include "api/model/holdings.hpp"
#include "api/model/importance.hpp"
#include "base/check.hpp"
#include "formats/state_rules.hpp"
#include "master/state/project_gate.hpp"
#include "master/state/registry_shares.hpp"
#include "master/state/revisions.hpp"
#include "master/state/task_network.hpp"

namespace cluster {

using Service = AgentRecord::Service;
using registry::standing_of;
using registry::TaskEvent;
using registry::TaskPhase;

ClusterState::ClusterState(RegistryLimits limits) : limits_(limits) {}

std::vector<ClusterEvent> ClusterState::apply(Position at, const ClusterCommand& command) {
  std::vector<ClusterEvent> all;
  apply_observed(at, command, [&all](std::vector<ClusterEvent> events) {
    if (all.empty()) return all.swap(events);
    std::ranges::move(events, std::back_inserter(all));
  });
  return all;
}

void ClusterState::apply_observed(Position at, const ClusterCommand& command,
                                  const std::function<void(std::vector<ClusterEvent>)>& observe) {
  CLUSTER_CHECK(at > applied_, "entries are applied in the order of their positions", at, applied_);
  applied_ = at;
  RegistryApply one(*this, at);
  std::visit([&](const auto& body) { one.on(body); }, command);
  observe(one.take_events());
  if (one.acknowledge_ended()) observe(one.take_events());
}

const AgentRecord* ClusterState::find(const AgentId& id) const { return tables_.agents.get(id); }
const FrameworkRecord* ClusterState::find(const FrameworkId& id) const {
  return tables_.frameworks.get(id);
}
const TaskRecord* ClusterState::find(const TaskKey& key) const { return tables_.tasks.get(key); }
const JobRecord* ClusterState::find(const JobId& id) const { return tables_.jobs.get(id); }

// Events.

ClusterEvent& RegistryApply::tell(Kind kind) {
  // An event is large, so it is made in place. The entries of a job's task have two.
  if (events_.empty()) events_.reserve(2);
  ClusterEvent& event = events_.emplace_back();
  event.kind = kind;
  return event;
}
void RegistryApply::tell(Kind kind, const AgentId& agent) { tell(kind).agent = agent; }
void RegistryApply::tell(Kind kind, const FrameworkId& framework) {
  tell(kind).framework = framework;
}
void RegistryApply::tell(Kind kind, const TaskRecord& task, Account account) {
  ClusterEvent& event = tell(kind);
  event.agent = task.agent;
  event.framework = task.key.framework;
  event.task = task.key;
  if (task.job) event.job = task.job->job;
  event.resources = task.resources;
  event.account = std::move(account);
}
void RegistryApply::tell(Kind kind, const JobId& job) { tell(kind).job = job; }
void RegistryApply::refuse(ClusterEvent named, std::string message) {
  named.kind = Kind::refused;
  named.message = std::move(message);
  events_.push_back(std::move(named));
}

// The state itself.

void RegistryApply::on(const BeginTerm& command) {
  if (!state_.cluster_) state_.cluster_ = command.cluster;
  skip_attempts_if_restored(command.cluster);
  for (const EventFacts& event : command.events) record_event(event);
}

void RegistryApply::on(const RaiseFormat& command) {
  if (command.format <= state_.format_) {
    return refuse({}, "the state is of format " + std::to_string(state_.format_) + " already");
  }
  const bool may_have_unmarked_gap = state_.format_ < registry::format_of_audit_gaps &&
                                     tables_.audit.size() >= state_.limits_.audit_kept;
  const bool has_earlier_permissions =
      state_.has_earlier_permissions() && command.format >= registry::format_of_safe_defaults;
  state_.format_ = command.format;
  if (may_have_unmarked_gap) mark_audit_gap(tables_.audit.front().position - 1);
  state_.format_by_ = command.by;
  events_.push_back(ClusterEvent{.kind = Kind::format_raised, .message = command.by});
  if (has_earlier_permissions) {
    upgrade_permissions();
    for (const auto& [name, images] : registry::registry_shares_of_stored_work(state_))
      insert(tables_.documents,
             DocumentRecord{.name = name, .value = Bytes(images), .revision = at_.value()});
  }
}

// A refused command changed nothing, so it does not appear in the audit trail.
void RegistryApply::on(const Audited& command) {
  if (command.expected && state_.format_ >= registry::format_of_guards) {
    std::string conflict = registry::conflict_of(state_, *command.expected);
    if (!conflict.empty()) return refuse({}, std::move(conflict));
  }
  actor_ = command.who;
  std::visit([this](const auto& body) { on(body); }, command.command->command);
  if (events_.empty() || events_.front().kind == Kind::refused) return;
  if (state_.format_ >= registry::format_of_receipts) {
    update_receipts(command);
    if (command.terms && command.what.empty()) return;
  }
  add_audit({.position = at_.value(),
             .at = command.at,
             .who = command.who,
             .what = command.what,
             .from = has_format_8() ? command.from : std::string(),
             .receipt = command.receipt});
}

// Frameworks.

void RegistryApply::on(const RegisterFramework& command) {
  const FrameworkRecord& framework = command.framework;
  if (!framework.id) return refuse({.framework = framework.id}, "a framework needs an id");
  const FrameworkRecord* known = state_.find(framework.id);
  if (known == nullptr) {
    FrameworkRecord row = framework;
    row.state = FrameworkRecord::State::active;
    if (!has_format_8()) row.info = Bytes();
    insert(tables_.frameworks, std::move(row));
    count_framework();
  } else if (known->state == FrameworkRecord::State::removed) {
    return refuse({.framework = framework.id},
                  "the framework was removed; it must subscribe as a new one");
  } else {
    change(tables_.frameworks, framework.id, [&](FrameworkRecord& row) {
      if (row.state == FrameworkRecord::State::disconnected) row.since = framework.since;
      row.state = FrameworkRecord::State::active;
      row.name = framework.name;
      row.role = framework.role;
      row.failover_timeout = framework.failover_timeout;
      if (has_format_8()) row.info = framework.info;
    });
  }
  tell(Kind::framework_registered, framework.id);
}

void RegistryApply::count_framework() {
  registry::subtract(state_.digest_, registry::frameworks_made_row_of(state_.frameworks_made_));
  ++state_.frameworks_made_;
  registry::add(state_.digest_, registry::frameworks_made_row_of(state_.frameworks_made_));
}

void RegistryApply::on(const DisconnectFramework& command) {
  const FrameworkRecord* framework = state_.find(command.framework);
  if (framework == nullptr || framework->state != FrameworkRecord::State::active) {
    return refuse({.framework = command.framework}, "no such framework is active");
  }
  change(tables_.frameworks, command.framework, [&](FrameworkRecord& row) {
    row.state = FrameworkRecord::State::disconnected;
    row.since = command.at;
  });
  tell(Kind::framework_disconnected, command.framework);
}

void RegistryApply::on(const RemoveFramework& command) {
  const FrameworkRecord* framework = state_.find(command.framework);
  if (framework == nullptr) {
    return refuse({.framework = command.framework}, "no such framework is known");
  }
  if (framework->state == FrameworkRecord::State::removed) {
    return refuse({.framework = command.framework}, "the framework is removed already");
  }
  // Determine the phases before the record changes; afterwards all open tasks are orphans.
  std::vector<std::pair<TaskKey, TaskPhase>> tasks;
  for (auto at = tables_.tasks.lower_bound(TaskKey{.framework = command.framework});
       at != tables_.tasks.end() && at->first.framework == command.framework; ++at) {
    tasks.emplace_back(at->first, phase(at->second));
  }
  change(tables_.frameworks, command.framework, [&](FrameworkRecord& row) {
    row.state = FrameworkRecord::State::removed;
    row.since = command.at;
  });
  state_.removed_frameworks_.emplace(command.at, command.framework);
  tell(Kind::framework_removed, command.framework);

  for (const auto& [key, before] : tasks) {
    if (registry::step(before, TaskEvent::framework_removed) == TaskPhase::history) {
      to_history(key);
    } else if (before == TaskPhase::open) {
      change(tables_.tasks, key, [](TaskRecord& row) { row.kill_requested = true; });
      tell(Kind::task_kill_requested, *state_.find(key));
    }
  }
  forget_operations_of(command.framework);
  trim_removed_frameworks();
}

// Tasks.

TaskPhase RegistryApply::phase(const TaskRecord& task) const {
  const FrameworkRecord* framework = state_.find(task.key.framework);
  bool is_active = framework != nullptr && framework->state != FrameworkRecord::State::removed;
  return registry::phase_of(task.status.state, task.kill_requested, is_active);
}

TaskPhase RegistryApply::phase(const TaskKey& key) const {
  const TaskRecord* task = state_.find(key);
  return task == nullptr ? TaskPhase::none : phase(*task);
}

std::string RegistryApply::problem_of_launch(const TaskRecord& task) const {
  TaskPhase now = phase(task.key);
  if (!task.key.task) return "a task needs an id";
  if (!registry::step(now, TaskEvent::launch)) {
    return std::string(registry::why_not(now, TaskEvent::launch));
  }
  const FrameworkRecord* framework = state_.find(task.key.framework);
  if (framework == nullptr) return "no such framework is known";
  if (framework->state == FrameworkRecord::State::removed) return "the framework was removed";
  const AgentRecord* agent = state_.find(task.agent);
  if (agent == nullptr) return "no such agent is known";
  if (agent->state != AgentRecord::State::registered || agent->service != Service::active) {
    return "the agent is " + standing_of(*agent);
  }
  if (task.status.state != TaskState::staging) return "a launch begins as staging";
  if (std::string problem = problem_of_use(task, *agent); !problem.empty()) return problem;
  if (auto problem = registry::problem_of_address(state_, task, *agent); !problem.empty()) {
    return problem;
  }
  if (task.job && registry::is_fenced(tables_, task.job->job.value()))
    return registry::migration_notice(project_of_name(task.job->job.value()));
  return task.job ? problem_of_ref(*task.job) : std::string();
}

void RegistryApply::on(const LaunchTask& command) { launch(command.task); }

void RegistryApply::launch(const TaskRecord& task) {
  if (std::string problem = problem_of_launch(task); !problem.empty()) {
    return refuse({.agent = task.agent,
                   .framework = task.key.framework,
                   .task = task.key,
                   .job = task.job ? task.job->job : JobId()},
                  std::move(problem));
  }
  TaskRecord row = task;
  row.status.task = task.key.task;
  row.status.agent = task.agent;
  row.status.data = Bytes();
  row.status.totals.reset();
  row.acknowledged = false;
  row.kill_requested = false;
  if (!has_format_8() && row.details->unreachable_max > Duration::zero()) {
    TaskDetails details = *row.details;
    details.unreachable_max = {};
    row.details = std::move(details);
  }
  if (row.job) row.job->job = state_.find(row.job->job)->spec.id;
  registry::add(state_.digest_, registry::row_of(row));
  row.key.framework = state_.find(task.key.framework)->id;  // Shares the text, like the other ids.
  TasksOfAgent& of_agent = state_.tasks_of_agents_.at(row.agent);
  of_agent.insert(row.key);
  Account account = account_of(state_, row);
  const TaskRecord& made = file(state_, std::move(row), of_agent, account);
  tell(Kind::task_launched, made, std::move(account));
  if (made.job) instance_launched(*made.job, made);
}

Account RegistryApply::account_of(const ClusterState& state, const TaskRecord& task) {
  const JobRecord* job = task.job ? state.find(task.job->job) : nullptr;
  return job == nullptr ? Account() : cluster::account_of(job->spec, task.job->stage);
}

const TaskRecord& RegistryApply::file(ClusterState& state, TaskRecord&& row, TasksOfAgent& of_agent,
                                      const Account& account) {
  row.agent = of_agent.agent;
  if (row.key.framework == jobs_framework()) row.key.framework = jobs_framework();
  if (row.status.task == row.key.task) row.status.task = row.key.task;
  if (row.status.agent == row.agent) row.status.agent = row.agent;
  const auto number = [](Scalar amount) {
    return static_cast<std::uint64_t>(amount.in_thousandths());
  };
  std::uint64_t mixed = number(row.resources->cpus()) * 31 + number(row.resources->mem());
  // Instances differ in their ports, but every agent gives out the same few.
  for (const auto& [name, value] : row.resources->values()) {
    const auto* ranges = std::get_if<Ranges>(&value);
    if (ranges != nullptr && !ranges->empty()) mixed += ranges->front().first;
  }
  Shared<Resources>& asked = state.asked_[mixed % state.asked_.size()];
  if (asked == row.resources) {
    row.resources = asked;
  } else {
    asked = row.resources;
  }
  if (state.limits_.shares_specs) share_spec(state, row);
  if (is_terminal(row.status.state)) {
    state.ended_tasks_.insert(row.key);
  } else {
    state.tasks_of_agents_.hold(of_agent, row.key.framework, row.resources, account);
  }
  return state.tables_.tasks.insert(std::move(row));
}

void RegistryApply::on(const KillTask& command) {
  TaskPhase now = phase(command.key);
  if (!registry::step(now, TaskEvent::kill)) {
    return refuse({.framework = command.key.framework, .task = command.key},
                  std::string(registry::why_not(now, TaskEvent::kill)));
  }
  // The event is repeated with each request, because the first kill may not have reached the agent.
  if (!state_.find(command.key)->kill_requested) {
    change(tables_.tasks, command.key, [](TaskRecord& row) { row.kill_requested = true; });
  }
  tell(Kind::task_kill_requested, *state_.find(command.key));
}

void RegistryApply::on(const EndTask& command) {
  const auto refuse_with = [&](std::string_view why) {
    refuse({.framework = command.key.framework, .task = command.key}, std::string(why));
  };
  TaskPhase now = phase(command.key);
  if (!registry::step(now, TaskEvent::end)) {
    return refuse_with(registry::why_not(now, TaskEvent::end));
  }
  if (!is_terminal(command.status.state)) return refuse_with("that state is not an end");
  end(command.key, TaskEvent::end, command.status, command.steps);
}

void RegistryApply::on(const AcknowledgeTask& command) {
  TaskPhase now = phase(command.key);
  if (!registry::step(now, TaskEvent::acknowledge)) {
    return refuse({.framework = command.key.framework, .task = command.key},
                  std::string(registry::why_not(now, TaskEvent::acknowledge)));
  }
  to_history(command.key);
}

// Ends an open task, whatever the cause. The end of an orphan needs no acknowledgement.
void RegistryApply::end(const TaskKey& key, TaskEvent event, const TaskStatus& status,
                        const std::vector<TaskDetails::Step>& steps) {
  TaskRecord& task = row_to_change(tables_.tasks, key);
  auto next = registry::step(phase(task), event);
  CLUSTER_CHECK(next, "only an open task ends", key.framework, key.task);
  change(task, [&](TaskRecord& row) {
    row.status = status;
    row.status.task = row.key.task;
    row.status.agent = row.agent;
    row.status.digests = Bytes();
    if (!has_format_8()) row.status.data = Bytes();
    if (state_.format_ < registry::format_of_task_totals) row.status.totals.reset();
    if (steps.empty()) return;
    TaskDetails details = *row.details;
    const std::size_t kept = std::min(steps.size(), state_.limits_.task_steps_max);
    details.steps.assign(steps.end() - static_cast<std::ptrdiff_t>(kept), steps.end());
    row.details = std::move(details);
  });
  Account account = account_of(state_, task);
  state_.tasks_of_agents_.release(state_.tasks_of_agents_.at(task.agent), task.key.framework,
                                  task.resources, account);
  state_.ended_tasks_.insert(task.key);
  const AgentId agent = task.agent;
  tell(Kind::task_ended, task, std::move(account));
  record_end(task, task.status);
  if (task.job) instance_ended(task, status.digests);
  if (*next == TaskPhase::history) to_history(key);
  count_drained(agent, status.at);
}

// Removes the spec and the data of the status, because nobody runs the task again and the history
// should stay small.
void RegistryApply::to_history(const TaskKey& key) {
  TaskRecord task = erase(tables_.tasks, key);
  state_.tasks_of_agents_.erase(task.agent, task.key);
  state_.ended_tasks_.erase(task.key);
  task.acknowledged = true;
  task.spec = Bytes();
  task.spec_patch = Bytes();
  task.status.data = Bytes();
  registry::add(state_.digest_, registry::history_row_of(task));
  tell(Kind::task_acknowledged, task);
  tables_.history.push_back(std::move(task));
  trim_history();
}

// Limits. The oldest records are removed first, but never one that a stored task refers to.

void RegistryApply::trim_removed_frameworks() {
  auto& removed = state_.removed_frameworks_;
  for (auto at = removed.begin();
       at != removed.end() && removed.size() > state_.limits_.removed_frameworks_kept;) {
    at = forget_framework(at->second) ? removed.erase(at) : std::next(at);
  }
}

bool RegistryApply::forget_framework(const FrameworkId& id) {
  const auto task = tables_.tasks.lower_bound(TaskKey{.framework = id});
  if (task != tables_.tasks.end() && task->first.framework == id) return false;
  erase(tables_.frameworks, id);
  tell(Kind::framework_disconnected, id);  // Whoever keeps rows removes this one.
  return true;
}

}  // namespace cluster
