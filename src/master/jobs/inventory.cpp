#include "master/jobs/inventory.hpp"

#include <algorithm>
#include <vector>

#include "base/task/task_ports.hpp"
#include "master/jobs/special_resources.hpp"
#include "master/state/disk_quota.hpp"

namespace cluster::jobs {
namespace {

// Counts the tasks of a stage, and those that its rules compare with.
void count_tasks(const ClusterState& state, JobInstances& instances, const StageKey& stage_key,
                 StageAgents& agents) {
  const auto& [order, stage] = stage_key;
  const auto add = [&](const JobQueueKey& key, std::size_t number) {
    instances.count_agents(key, number);
    const JobSpec& spec = instances.record(key).spec;
    for (const auto& [id, count] : instances.jobs().at(key).stages[number].on) {
      if (const AgentRecord* agent = state.find(id)) {
        agents.add_tasks(*agent, spec, number, static_cast<std::int32_t>(count));
      }
    }
  };
  std::set<JobQueueKey> others;
  std::vector<std::string> names = agents.rules().names();
  names.push_back(instances.record(order).spec.service);
  for (const std::string& name : names) {
    const std::set<JobQueueKey>& called = instances.names().called(name);
    others.insert(called.begin(), called.end());
  }
  others.insert(order);
  for (const JobQueueKey& key : others) {
    for (std::size_t i = 0; i < instances.jobs().at(key).stages.size(); ++i) {
      if (key != order || i == stage || !agents.rules().names().empty()) add(key, i);
    }
  }
}

}  // namespace

std::uint32_t Inventory::count_waiting(const StageKey& stage) const {
  const auto book = instances.jobs().find(stage.first);
  if (book == instances.jobs().end() || book->second.stages.size() <= stage.second) return 0;
  return JobInstances::launchable(book->second, book->second.stages[stage.second]);
}

reasons::Statement Inventory::launch_obstacle(const StageKey& stage) const {
  return registry::launch_obstacle(state, instances.record(stage.first), spec_of(stage));
}

Filters Inventory::filters_of(const StageKey& stage) const {
  Filters filters(job_of(stage), stage.second, executors_of(stage));
  filters.respect(ledger, instances.record(stage.first), wall);
  return filters;
}

StageAgents Inventory::agents_of(const StageKey& key, bool with_all,
                                 const std::set<AgentId>& only) {
  const auto& [order, stage] = key;
  const JobRecord& record = instances.record(order);
  StageAgents agents(record.spec, stage, executors_of(key));
  agents.filters().respect(ledger, record, wall);
  for (const JobQueueKey& other : instances.names().apart_from(record.spec))
    agents.rules().add_from(instances.record(other).spec);
  const std::string& role = role_of(record.spec.stages[stage]);
  const auto add = [&](const AgentRecord& agent) {
    agents.add(agent, rooms.features_of(agent.id), rooms.find(agent.id));
    if (is_booked_for(ledger, agent.id, role)) agents.prefer(agent.id);
  };
  with_all = with_all || record.spec.kind == JobKind::service || !agents.rules().empty();
  const std::set<AgentId>* few =
      only.empty() ? agents_with_special(state, record.spec.stages[stage].resources) : &only;
  if (few != nullptr) {
    for (const AgentId& id : *few) {
      const AgentRecord* agent = state.find(id);
      if (agent != nullptr && (with_all || rooms.find(id) != nullptr)) add(*agent);
    }
  } else if (with_all) {
    for (const auto& [id, agent] : state.agents()) add(agent);
  } else {
    for (const auto& [id, room] : rooms.all()) {
      if (const AgentRecord* agent = state.find(id)) add(*agent);
    }
  }
  count_tasks(state, instances, key, agents);
  return agents;
}

Executors Inventory::executors_of(const StageKey& key) const {
  const JobRecord& job = instances.record(key.first);
  const StageSpec& stage = job.spec.stages[key.second];
  if (stage.settings.executor.empty()) return std::nullopt;
  std::map<AgentId, TaskId> executors;
  for (std::size_t i = 0; i < job.tasks.size(); ++i) {
    if (job.spec.stages[i].name != stage.settings.executor) continue;
    for (const JobTask& instance : job.tasks[i]) {
      if (instance.state != JobTask::State::launched) continue;
      const TaskRecord* task = state.find(TaskKey{jobs_framework(), instance.task});
      if (task && !task->kill_requested) executors.emplace(task->agent, instance.task);
    }
  }
  return executors;
}

master::PortQuota Inventory::port_quota_of(const StageKey& stage, const Market& market,
                                           const AgentId& agent) const {
  const JobRecord& job = instances.record(stage.first);
  const auto& ready = progress_of(stage).ready;
  const bool is_restart = job.spec.kind == JobKind::service && !ready.empty() &&
                          job.tasks[stage.second][*ready.begin()].attempt > 0;
  return master::port_quota_of(state, market.allocator, market.offered_ports,
                               role_of(job.spec.stages[stage.second]), agent, !is_restart);
}

std::string Inventory::refusal_of_ports(const StageKey& stage, const Market& market) const {
  const StageSpec& spec = spec_of(stage);
  const auto each =
      std::max<std::uint64_t>(count_ports(spec.resources), spec.settings.network.ports.size());
  // Reserved ports count already, and only the agent tells how many of them the task gets.
  if (each == 0 || uses_reserved(spec)) return {};
  return port_quota_of(stage, market)
      .refusal(each * (spec.settings.gang ? count_waiting(stage) : 1));
}

std::string Inventory::why_limit_is_held(const StageKey& stage, const Allocator& allocator) const {
  if (!ledger.holds_agents()) return {};
  const Hold* hold = ledger.limit_against(instances.record(stage.first), stage.second, allocator);
  if (hold == nullptr) return {};
  const std::string limit = "the limit of role " + role_of(spec_of(stage));
  return hold->holder.kind == HoldKind::preemption
             ? "a more important task gets what " + limit + " leaves"
             : "the rest of " + limit + " is held for a job that comes first";
}

}  // namespace cluster::jobs
