// Agents: whether they are connected, and whether they should serve. The two are independent.
//
//   state:    registered <-> unreachable;  both -> gone
//   service:  active <-> deactivated;  both -> draining -> drained -> active;  draining -> active
#include <algorithm>
#include <utility>

#include "api/model/evacuation.hpp"
#include "api/model/holdings.hpp"
#include "api/model/task_ends.hpp"
#include "api/model/volume_backups.hpp"
#include "base/check.hpp"
#include "formats/state_rules.hpp"
#include "master/state/apply.hpp"
#include "master/state/job_lookup.hpp"
#include "master/state/registration.hpp"
#include "master/state/task_volumes.hpp"

namespace cluster {

using State = AgentRecord::State;
using Service = AgentRecord::Service;
using registry::TaskEvent;
using registry::TaskPhase;
using registry::to_string;

void RegistryApply::index(ClusterState& state, const AgentRecord& agent) {
  if (agent.state == State::unreachable) state.unreachable_agents_.emplace(agent.since, agent.id);
  if (agent.state == State::gone) state.gone_agents_.emplace(agent.since, agent.id);
  if (agent.maintenance) state.agents_in_maintenance_.insert(agent.id);
}

void RegistryApply::forget_index(ClusterState& state, const AgentRecord& agent) {
  if (agent.state == State::unreachable) state.unreachable_agents_.erase({agent.since, agent.id});
  if (agent.state == State::gone) state.gone_agents_.erase({agent.since, agent.id});
  if (agent.maintenance) state.agents_in_maintenance_.erase(agent.id);
}

void RegistryApply::change_agent(const AgentId& id, auto body) {
  forget_index(state_, *state_.find(id));
  change(tables_.agents, id, body);
  index(state_, *state_.find(id));
}

// An agent describes itself completely each time. Its reservations and volumes stay, and must fit
// the new description.
void RegistryApply::on(const RegisterAgent& command) {
  const AgentRecord& agent = command.agent;
  if (!agent.id) return refuse({.agent = agent.id}, "an agent needs an id");
  const AgentRecord* known = state_.find(agent.id);
  if (known != nullptr && known->state == State::gone) {
    return refuse({.agent = agent.id}, "the agent was declared gone for good");
  }
  AgentRecord row = registry::record_after_registration(state_, agent);
  std::string problem = registry::problem_of_holdings(row);
  std::string dynamic;
  for (const Reservation& one : row.reservations) {
    if (problem.empty() || one.holders.empty() || one.holders.back().is_static) continue;
    dynamic += (dynamic.empty() ? "" : ", ") + one.resources.to_string() + " for role " +
               one.holders.back().role;
  }
  if (!dynamic.empty())
    problem += ": it must keep " + dynamic +
               "; start it with its former --resources, and end those reservations first";
  for (const Reservation& one :
       known == nullptr ? std::vector<Reservation>() : known->reservations) {
    const Resources used = used_within(agent.id, one.holders);
    if (!problem.empty() || registry::left_within(row, one.holders).contains(used)) continue;
    problem = "tasks use what was reserved for " + to_string(one.holders);
  }
  if (!problem.empty()) return refuse({.agent = agent.id}, std::move(problem));
  if (known == nullptr) {
    insert(tables_.agents, std::move(row));
    record_agent(agent.id, "agent_joined", agent.since);
  } else {
    change_agent(agent.id, [&](AgentRecord& old) { old = std::move(row); });
  }
  tell(Kind::agent_registered, agent.id);
  // Such documents exist since format 12.
  if (const DocumentRecord* proof = tables_.documents.get(document_of_absence(agent.id.value())))
    on(RemoveDocument{proof->name, proof->revision});
}

void RegistryApply::on(const LoseAgent& command) {
  const AgentRecord* agent = state_.find(command.agent);
  if (agent == nullptr) return refuse({.agent = command.agent}, "no such agent is known");
  if (agent->state != State::registered) {
    return refuse({.agent = command.agent}, "the agent is " + to_string(agent->state) + " already");
  }
  change_agent(command.agent, [&](AgentRecord& row) {
    row.state = State::unreachable;
    row.since = command.at;
  });
  tell(Kind::agent_lost, command.agent);
  events_.back().message = command.reason;
  record_agent(command.agent, "agent_unreachable", command.at, command.reason);
  lose_tasks(command.agent, "agent_lost", command.reason, command.at);
  trim_agents(state_.unreachable_agents_, state_.limits_.unreachable_agents_kept);
}

void RegistryApply::on(const DeclareGone& command) {
  const AgentRecord* agent = state_.find(command.agent);
  if (agent == nullptr) return refuse({.agent = command.agent}, "no such agent is known");
  if (agent->state == State::gone) {
    return refuse({.agent = command.agent}, "the agent is gone already");
  }
  change_agent(command.agent, [&](AgentRecord& row) {
    row.state = State::gone;
    row.since = command.at;
    row.service = Service::active;
    row.drain_deadline = row.drain_set_at = {};
    row.reservations.clear();
    row.volumes.clear();
    row.maintenance.reset();
    row.network = {};
  });
  tell(Kind::agent_lost, command.agent);
  events_.back().message = command.reason;
  record_agent(command.agent, "agent_removed", command.at, command.reason);
  lose_tasks(command.agent, "agent_gone", command.reason, command.at);
  state_.draining_.erase(command.agent);
  fail_operations_on(command.agent, command.at);
  trim_agents(state_.gone_agents_, state_.limits_.gone_agents_kept);
}

void RegistryApply::lose_tasks(const AgentId& agent, const std::string& reason,
                               const std::string& message, WallTime at) {
  for (const TaskKey& key : keys_of(state_, agent)) {
    const TaskRecord& task = *state_.find(key);
    if (phase(task) == TaskPhase::ended) continue;
    // The leader ends it when it has waited long enough for the agent.
    const bool may_return = state_.find(agent)->state == State::unreachable;
    if (may_return && registry::unreachable_max_of(state_, task) > Duration::zero()) continue;
    TaskStatus status{.state = TaskState::lost,
                      .sequence = task.status.sequence + registry::lost_sequence_step,
                      .reason = reason,
                      .message = message,
                      .at = at};
    end(key, TaskEvent::agent_lost, status);
  }
}

void RegistryApply::on(const SetService& command) {
  const auto refuse_it = [&](std::string why) { refuse({.agent = command.agent}, std::move(why)); };
  const AgentRecord* agent = state_.find(command.agent);
  if (agent == nullptr) return refuse_it("no such agent is known");
  if (agent->state == State::gone) return refuse_it("the agent is gone");
  const Service now = agent->service;
  if (command.service == Service::drained) return refuse_it("an agent is drained by draining it");
  const bool has_deadlines = state_.format_ >= registry::format_of_drain_deadlines;
  const WallTime deadline =
      has_deadlines && command.service == Service::draining ? command.deadline : WallTime();
  if (now == command.service && deadline == agent->drain_deadline)
    return refuse_it("the agent is " + to_string(now) + " already");
  const bool ends_evacuation = command.service == Service::active && is_evacuated(*agent);
  if (now == Service::draining && has_deadlines && command.service == Service::deactivated)
    return refuse_it("the agent is draining; reactivate it to cancel the drain");
  if (now == Service::draining && !has_deadlines && !ends_evacuation) {
    return refuse_it("the agent is draining; it can serve again once it is drained");
  }
  if (now == Service::drained && command.service != Service::active) {
    return refuse_it("the agent is drained already");
  }
  state_.draining_.erase(command.agent);
  change_agent(command.agent, [&](AgentRecord& row) {
    row.service = command.service;
    row.drain_deadline = deadline;
    if (state_.format_ >= registry::format_of_drain_times)
      row.drain_set_at = deadline == WallTime() ? WallTime() : command.at;
    if (ends_evacuation) row.labels.erase(evacuation_label);
  });
  tell(Kind::agent_changed, command.agent);
  if (command.service != Service::draining) {
    const bool is_active = command.service == Service::active;
    return record_agent(command.agent, is_active ? "agent_activated" : "agent_deactivated",
                        command.at);
  }
  record_agent(command.agent, "agent_draining", command.at);

  std::size_t open = 0;
  for (const TaskKey& key : keys_of(state_, command.agent)) {
    if (phase(key) == TaskPhase::ended) continue;
    ++open;
    if (is_replaced_first(*state_.find(key))) continue;
    if (registry::awaits_drain_deadline(tables_, *state_.find(key))) continue;
    if (!state_.find(key)->kill_requested) {
      change(tables_.tasks, key, [](TaskRecord& row) { row.kill_requested = true; });
    }
    tell(Kind::task_kill_requested, *state_.find(key));
  }
  state_.draining_[command.agent] = open + 1;
  count_drained(command.agent, command.at);  // Ends the draining immediately if no task runs.
}

// True for a wanted instance of a service. The engine of services starts another one before it
// stops this one, and kills it when the agent drains for too long.
bool RegistryApply::is_replaced_first(const TaskRecord& task) const {
  const JobRecord* job = has_format_8() && task.job ? state_.find(task.job->job) : nullptr;
  return job != nullptr && !job->spec.service.empty() && job->state == JobState::active &&
         is_wanted(job->tasks[task.job->stage][task.job->index]);
}

// True if a kill of the ended task is due to a drain, which may have been cancelled since.
bool RegistryApply::is_drained(const TaskRecord& task) const {
  if (state_.format_ >= registry::format_of_drain_deadlines) {
    if (task.status.reason == reason_agent_draining) return true;
    if (task.status.reason == reason_operator) return false;
  }
  return state_.draining_.contains(task.agent);
}

void RegistryApply::count_drained(const AgentId& agent, WallTime at) {
  if (state_.draining_.empty()) return;
  auto open = state_.draining_.find(agent);
  if (open == state_.draining_.end() || --open->second > 0) return;
  state_.draining_.erase(open);
  if (state_.find(agent)->service != Service::draining) return;
  change_agent(agent, [](AgentRecord& row) {
    row.service = Service::drained;
    row.drain_deadline = row.drain_set_at = {};
  });
  record_agent(agent, "agent_drained", at);
  tell(Kind::agent_changed, agent);
}

void RegistryApply::on(const LabelAgent& command) {
  constexpr std::size_t labels_max = 100;
  if (!has_format_10()) return refuse({.agent = command.agent}, "labels need format 10");
  const AgentRecord* agent = state_.find(command.agent);
  if (agent == nullptr || agent->state == State::gone) {
    return refuse({.agent = command.agent}, "no such agent is known");
  }
  std::map<std::string, std::string> labels = agent->labels;
  for (const std::string& name : command.change.remove) labels.erase(name);
  for (const auto& [name, value] : command.change.labels) labels[name] = value;
  if (labels.size() > labels_max) {
    return refuse({.agent = command.agent}, "an agent has at most 100 labels");
  }
  change_agent(command.agent, [&](AgentRecord& row) { row.labels = std::move(labels); });
  tell(Kind::agent_changed, command.agent);
}

void RegistryApply::on(const ScheduleMaintenance& command) {
  const AgentRecord* agent = state_.find(command.agent);
  if (agent == nullptr || agent->state == State::gone) {
    return refuse({.agent = command.agent}, "no such agent is known");
  }
  if (command.window && command.window->begins >= command.window->ends) {
    return refuse({.agent = command.agent}, "maintenance ends after it begins");
  }
  if (agent->maintenance == command.window) {
    return refuse({.agent = command.agent}, command.window ? "that is its maintenance already"
                                                           : "the agent has no maintenance");
  }
  change_agent(command.agent, [&](AgentRecord& row) { row.maintenance = command.window; });
  tell(Kind::agent_changed, command.agent);
}

// Removes the oldest agents first, but never one that a stored task refers to or that is still
// needed.
void RegistryApply::trim_agents(std::set<std::pair<WallTime, AgentId>>& agents, std::size_t kept) {
  for (auto at = agents.begin(); at != agents.end() && agents.size() > kept;) {
    const AgentId id = at->second;
    const AgentRecord& agent = *state_.find(id);
    ++at;
    const bool is_needed = state_.tasks_of_agents_.has_any(id) || !agent.volumes.empty() ||
                           agent.service != Service::active || agent.maintenance ||
                           std::ranges::any_of(agent.reservations, [](const Reservation& one) {
                             return !one.holders.back().is_static;
                           });
    if (is_needed) continue;
    forget_index(state_, agent);
    erase(tables_.agents, id);
    tell(Kind::agent_changed, id);  // Whoever keeps rows removes this one.
  }
}

}  // namespace cluster
