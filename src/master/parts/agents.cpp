// Follows the health and the sessions of registered agents, and decides which are offered.

#include "master/parts/agents.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

#include "api/model/pool.hpp"
#include "api/model/project_scope.hpp"
#include "cluster/project_names.hpp"
#include "master/allocator_input.hpp"
#include "master/machine_maintenance.hpp"
#include "master/parts/access.hpp"
#include "master/parts/activity.hpp"
#include "master/parts/frameworks.hpp"
#include "master/parts/offers.hpp"
#include "master/parts/reserves.hpp"
#include "master/parts/sessions.hpp"
#include "master/parts/tasks.hpp"
#include "master/shared_problems.hpp"
#include "master/state/access_control.hpp"
#include "master/state/access_objects.hpp"
#include "master/state/resumption.hpp"
#include "master/state/teams.hpp"

namespace cluster::master {
namespace {

// A turn of the start passes about so many `HeldResources` to the allocator.
constexpr std::size_t holdings_per_turn = 5'000;

// A pool deletes a machine that has not joined without a drain, and its agent may register
// meanwhile.
bool has_joined_too_late(const ClusterState& state, const AgentRecord& agent) {
  const auto tag = agent.attributes.find(pool_machine_attribute);
  if (tag == agent.attributes.end()) return false;
  const auto machine = documents::pool_machines.find(state, tag->second);
  return machine && machine->info.state == PoolMachineState::deleting &&
         machine->info.agent.empty() && machine.revision() > registry::restored_at(state);
}

bool separates_users(const ClusterState& state) {
  return registry::AccessControl(state).has_grants();
}

// Returns the widest unit that one user's mistake can affect, for `AgentHealth::launch_failed`.
std::string owner_of_launch(const ClusterState& state, const TaskKey& key) {
  const TaskRecord* task = state.find(key);
  if (task == nullptr) return {};
  const JobRecord* job = task->job ? state.find(task->job->job) : nullptr;
  if (job == nullptr && !separates_users(state)) return {};
  const AccessObject object = registry::object_of(state, key);
  if (const std::string team = registry::team_of(state.tables(), object); !team.empty())
    return "role " + team;
  const std::string project =
      job != nullptr ? project_of(job->spec) : std::string(project_of_name(object.job));
  if (!project.empty()) return "project " + project;
  if (separates_users(state) && !object.role.empty() && object.role != "*")
    return "role " + object.role.substr(0, object.role.find('/'));
  if (job == nullptr) return {};
  return job->spec.service.empty() ? job->spec.id.value() : job->spec.service;
}

}  // namespace

void Agents::start(Timestamp at) {
  started_at_ = at.now;
  for (const auto& [id, record] : parts_.state.agents()) {
    if (record.state != AgentRecord::State::registered) continue;
    on_heard(at, id);
    agents_.at(id).is_expected = true;
  }
  continue_start(at);
  await_volume_reports(at.now);
}

// The allocator ignores changes of agents that it lacks, and gets their present state here.
void Agents::continue_start(Timestamp at) {
  const auto& all = parts_.state.agents();
  auto next = all.lower_bound(next_started_);
  for (std::size_t holdings = 0; next != all.end() && holdings < holdings_per_turn; ++next) {
    const auto [id, record] = *next;
    if (record.state != AgentRecord::State::registered) continue;
    if (const TasksOfAgent* its = parts_.state.tasks_of(id)) holdings += its->held.size();
    add_to_allocator(record);
    if (session_of(id)) set_offered(at, id);
  }
  next_started_ = next == all.end() ? AgentId() : next->first;
  start_continues_at_ = next == all.end() ? time_never : at.now + std::chrono::milliseconds(1);
}

void Agents::on_heard(Timestamp at, const AgentId& id) {
  Agent& link = agents_[id];
  link.heard = link.last_message = at.now;
}

void Agents::set_offered(Timestamp at, const AgentId& id) {
  const AgentRecord* record = parts_.state.find(id);
  bool serves = record && record->service == AgentRecord::Service::active &&
                !has_joined_too_late(parts_.state, *record);
  if (auto link = agents_.find(id); link != agents_.end()) {
    link->second.is_held_back = link->second.health.is_blocked(at.now);
    link->second.is_down = record != nullptr && is_machine_down(parts_.state, *record);
    serves = serves && !link->second.is_held_back && !link->second.is_down &&
             link->second.strays.empty() && !link->second.is_awaiting;
  }
  set_active(id, serves && session_of(id));
  if (serves) parts_.offers.on_change(at);
}

void Agents::set_active(const AgentId& id, bool is_active) {
  parts_.allocator.set_agent_active(id, is_active);
  parts_.reserves.set_active(id, is_active);
}

void Agents::on(Timestamp at, const AgentId& id, const wire::AgentCondition& condition,
                Effects& effects) {
  for (const wire::AgentProblem& problem : condition.problems) {
    parts_.logger.warning("agent has a problem", "agent", id, "kind", problem.kind, "what",
                          problem.message);
  }
  if (auto& request = agents_.at(id).registering) {
    request->volumes = condition.volumes;
  } else {
    volumes_.set(id, condition.volumes);
  }
  agents_.at(id).process.certificate = condition.certificate;
  agents_.at(id).health.report(condition.problems, at.now);
  parts_.activity.on_agent(id);
  health_changed(at, id, effects);
  check_disk(at, id, agents_.at(id), effects);  // An agent whose checkpoint has failed leaves now.
}

void Agents::health_changed(Timestamp at, const AgentId& id, Effects& effects) {
  Agent& link = agents_.at(id);
  const bool has_caution = !link.health.caution().empty();
  const bool is_blocked = link.health.is_blocked(at.now);
  const bool is_new = std::exchange(link.has_caution, has_caution) != has_caution;
  if (!link.reconciled || (is_blocked == link.is_held_back && !is_new)) return;
  if (is_blocked && !link.is_held_back) parts_.offers.rescind_of(at, id, effects);
  set_offered(at, id);
  parts_.activity.on_agent(id);
}

void Agents::on_stray(Timestamp at, const AgentId& id, const TaskKey& key, bool is_running,
                      Effects& effects) {
  const auto found = agents_.find(id);
  if (found == agents_.end()) return;
  std::set<TaskKey>& strays = found->second.strays;
  const bool had_some = !strays.empty();
  if (is_running) {
    strays.insert(key);
  } else {
    strays.erase(key);
  }
  if (strays.empty() != had_some) return;
  if (is_running) {
    parts_.logger.warning("agent gets no tasks until one has ended that was given up", "agent", id,
                          "task", key.task);
    parts_.offers.rescind_of(at, id, effects);
  }
  set_offered(at, id);
}

// Evaluates a task's status for its agent's health. `dropped` is the agent's fault. A command that
// cannot be executed, for example, is `failed` without an exit status, and says nothing about the
// agent.
void Agents::on_launch_news(Timestamp at, const AgentId& id, const TaskKey& key,
                            const TaskStatus& status, Effects& effects) {
  AgentHealth& health = agents_.at(id).health;
  if (status.state == TaskState::dropped) {
    parts_.logger.warning("launch failed", "agent", id, "task", status.task, "why", status.message);
    health.launch_failed(status, owner_of_launch(parts_.state, key), at.now);
    parts_.activity.on_agent(id);
    health_changed(at, id, effects);
  } else if (status.state == TaskState::running || status.exit) {
    if (!health.caution().empty()) parts_.activity.on_agent(id);
    health.task_started();
    health_changed(at, id, effects);
  }
}

void Agents::on_changed(Timestamp at, const AgentId& id, Effects& effects) {
  const AgentRecord* record = parts_.state.find(id);
  if (!record || record->service != AgentRecord::Service::active) {
    parts_.offers.rescind_of(at, id, effects);
  }
  pass_estimate(id);
  // An operator may have reserved a part of open offers.
  if (parts_.reserves.on_changed(id) && !parts_.offers.is_settling(id)) {
    parts_.offers.rescind_of(at, id, effects);
  }
  set_offered(at, id);
}

bool Agents::may_have_strays(const AgentId& id) const {
  return !session_of(id) || !agents_.at(id).strays.empty();
}

std::map<AgentId, std::string> Agents::held_back(Timestamp at) const {
  std::map<AgentId, std::string> agents;
  const bool hides_tasks = separates_users(parts_.state);
  for (const auto& [id, link] : agents_) {
    if (!link.strays.empty()) {
      const std::string task = hides_tasks ? "a task" : "task " + link.strays.begin()->task.value();
      agents.emplace(id, "it still runs " + task + ", which was given up");
    }
    if (!(link.is_held_back || link.is_awaiting || link.is_down) || !link.reconciled) continue;
    for (const wire::AgentProblem& problem : problems_of(id, link, at.now)) {
      if (problem.blocks_launches)
        agents.emplace(id, hides_tasks ? shared_message(problem) : problem.message);
    }
  }
  for (const auto& [id, record] : parts_.state.agents()) {
    const bool is_away = record.state == AgentRecord::State::registered && !session_of(id);
    if (is_away) agents.emplace(id, "");
  }
  return agents;
}

void Agents::add_to_allocator(const AgentRecord& record) {
  std::vector<Allocator::Usage> used = usage_of(parts_.tasks.held_on(record.id));
  parts_.offers.add_settling(record.id, used);
  parts_.allocator.add_agent(record.id, record.total, used);
  pass_estimate(record.id);
  parts_.reserves.on_added(record.id);
  set_active(record.id, false);
}

void Agents::on_away(Timestamp at, const AgentId& id, Effects& effects) {
  Agent& link = agents_.at(id);
  volumes_.remove(id);
  events_.on_absent(id, at.wall, "its connection was closed");
  if (link.load) on(at, id, wire::LoadReport());
  link.session = SessionId();
  link.reconciled = false;
  connected_.erase(id);
  link.registering.reset();
  parts_.activity.on_connection(id);
  // An agent that was already silent for too long gets no more time because we close its session.
  if (link.heard + parts_.options.agent_timeout > at.now) link.heard = at.now;
  set_active(id, false);
  parts_.offers.rescind_of(at, id, effects);
  const AgentRecord* record = parts_.state.find(id);
  const bool is_registered = record && record->state == AgentRecord::State::registered;
  // There is no reason to wait for an agent that never registered completely or is already lost.
  if (!is_registered && !link.losing) agents_.erase(id);
  parts_.logger.info("agent away", "agent", id);
}

void Agents::on_lost(Timestamp at, const AgentId& id, const std::string& why, Effects& effects) {
  parts_.offers.rescind_of(at, id, effects);
  parts_.allocator.remove_agent(id);
  volumes_.remove(id);
  parts_.reserves.on_removed(id);
  ++parts_.counters.agents_lost;
  parts_.logger.warning("agent lost", "agent", id, "why", why);
  auto entry = agents_.find(id);
  if (entry == agents_.end()) return;
  Agent& link = entry->second;
  link.losing = false;
  if (!link.session) {
    agents_.erase(entry);
  } else if (link.reconciled) {
    // The agent was removed while it is connected, so it has to register again.
    const SessionId session = link.session;
    parts_.sessions.find(session)->agent = AgentId();
    agents_.erase(entry);
    connected_.erase(id);
    parts_.sessions.drop(at, session, effects);
  }
}

void Agents::check_rights(Timestamp at, Effects& effects) {
  std::vector<std::pair<SessionId, std::string>> refused;
  const bool is_enforced = registry::AccessControl(parts_.state).has_grants();
  for (auto& [id, link] : agents_) {
    if (!link.session) continue;
    std::string why = refusal_of_agent(parts_.state, parts_.sessions.find(link.session)->peer, id);
    if (!why.empty()) {
      refused.emplace_back(link.session, std::move(why));
    } else if (link.told_enforced && link.told_enforced != is_enforced) {
      link.told_enforced = is_enforced;
      effects.send(link.session,
                   wire::AgentMessage(wire::AccessVerdict{.is_enforced = is_enforced}));
    }
  }
  for (auto& [session, why] : refused) {
    parts_.logger.warning("agent refused", "session", session, "why", why);
    effects.send(session,
                 wire::AgentMessage(wire::AgentRefused{Error{Errc::permission, std::move(why)}}));
    parts_.sessions.drop(at, session, effects);
  }
}

void Agents::check(Timestamp at, Effects& effects) {
  check_silence(at, effects);
  check_maintenance(at, effects);
  check_unreachable(at, effects);
  check_returned(at);
  check_volume_reports(at.now);
  events_.flush(effects);
  forget_refusals(at.now);
  forget_leases(at.now);
  for (const AgentId& id : claims_.expire(at.now)) parts_.activity.on_agent(id);
}

SessionId Agents::session_of(const AgentId& id) const {
  const auto entry = connected_.find(id);
  return entry == connected_.end() ? SessionId() : entry->second;
}

AgentProcess Agents::process_of(const AgentId& id) const {
  const auto entry = agents_.find(id);
  return entry == agents_.end() ? AgentProcess() : entry->second.process;
}

std::size_t Agents::expiring_certificate_count() const {
  std::size_t count = 0;
  for (const auto& [id, agent] : agents_) {
    if (agent.process.certificate && agent.process.certificate->is_due) ++count;
  }
  return count;
}

void Agents::add_to(LiveView& view, Time now) const {
  for (const auto& [id, agent] : agents_) {
    if (agent.reconciled) view.agents.push_back(id);
    view.processes.emplace_hint(view.processes.end(), id, agent.process);
    if (agent.load) view.utilization.emplace_hint(view.utilization.end(), id, utilization_of(id));
    auto problems = problems_of(id, agent, now);
    if (!problems.empty()) view.problems.emplace(id, std::move(problems));
  }
  for (const auto& [id, record] : parts_.state.agents()) {
    if (record.fence_after > Duration::zero())
      view.fence_waits.emplace_hint(view.fence_waits.end(), id, fence_of(id, now).wait);
  }
  for (const auto& [id, refusal] : refusals_) view.problems[id] = {refusal.problem};
  view.volumes = volumes_.all();
  view.features = all_features();
}

std::vector<wire::AgentProblem> Agents::problems_of(const AgentId& id, Time now) const {
  if (auto refusal = refusals_.find(id); refusal != refusals_.end())
    return {refusal->second.problem};
  auto entry = agents_.find(id);
  if (entry == agents_.end()) return {};
  return problems_of(id, entry->second, now);
}

const std::vector<AgentFeature>& Agents::features(const AgentId& id) const {
  static const std::vector<AgentFeature> none;
  auto entry = agents_.find(id);
  return entry == agents_.end() ? none : entry->second.features.get();
}

Shared<std::vector<AgentFeature>> Agents::shared_features(const AgentId& id) const {
  auto entry = agents_.find(id);
  return entry == agents_.end() ? Shared<std::vector<AgentFeature>>() : entry->second.features;
}

bool Agents::can_evict(const AgentId& id) const {
  return session_of(id) && unmet_need({"priority"}, features(id)).empty();
}

const std::map<std::string, std::string>& Agents::attributes(const AgentId& id) const {
  static const std::map<std::string, std::string> none;
  auto entry = agents_.find(id);
  return entry == agents_.end() ? none : entry->second.attributes;
}

std::map<AgentId, Shared<std::vector<AgentFeature>>> Agents::all_features() const {
  std::map<AgentId, Shared<std::vector<AgentFeature>>> all;
  for (const auto& [id, agent] : agents_) {
    if (agent.reconciled) all.emplace_hint(all.end(), id, agent.features);
  }
  return all;
}

std::string Agents::caution(const AgentId& id) const {
  auto entry = agents_.find(id);
  return entry == agents_.end() ? std::string()
                                : entry->second.health.caution(separates_users(parts_.state));
}

void Agents::forgive_silence(Time until) {
  for (auto& [id, agent] : agents_) {
    agent.heard = std::max(agent.heard, until);
    agent.last_message = std::max(agent.last_message, until);
  }
}

}  // namespace cluster::master
