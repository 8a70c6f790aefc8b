// Finds the agents on which the tasks of a stage may run.
#include <algorithm>

#include "master/jobs/core.hpp"
#include "master/jobs/special_resources.hpp"

namespace cluster::jobs {

StageAgents JobCore::agents_of(const StageKey& key, bool with_all, const std::set<AgentId>& only) {
  const auto& [order, stage] = key;
  const JobRecord& record = instances_.record(order);
  StageAgents agents(record.spec, stage, executors_of(record, record.spec.stages[stage]));
  add_rules(record.spec, agents.rules());
  const auto add = [&](const AgentRecord& agent) {
    if (!holds_.allows(agent.id, key, wall_)) return;
    AgentRoom* room = rooms_.find(agent.id);
    if (room_maker_.is_kept_for_others(agent.id, key) || is_gathered_against(agent.id, key))
      room = nullptr;
    agents.add(agent, rooms_.features_of(agent.id), room);
    if (holds_.is_own(agent.id, record.spec.stages[stage])) agents.prefer(agent.id);
  };
  with_all = with_all || record.spec.kind == JobKind::service || !agents.rules().empty();
  const std::set<AgentId>* few =
      only.empty() ? agents_with_special(registry_, record.spec.stages[stage].resources) : &only;
  if (few != nullptr) {
    for (const AgentId& id : *few) {
      const AgentRecord* agent = registry_.find(id);
      if (agent != nullptr && (with_all || rooms_.find(id) != nullptr)) add(*agent);
    }
  } else if (with_all) {
    for (const auto& [id, agent] : registry_.agents()) add(agent);
  } else {
    for (const auto& [id, room] : rooms_.all()) {
      if (const AgentRecord* agent = registry_.find(id)) add(*agent);
    }
  }
  count_tasks(key, agents);
  return agents;
}

// Adds the rules of other jobs that concern this one.
void JobCore::add_rules(const JobSpec& job, PlacementRules& rules) const {
  for (const JobQueueKey& other : instances_.names().apart_from(job)) {
    rules.add_from(instances_.record(other).spec);
  }
}

// Counts the tasks of a stage, and those that its rules compare with.
void JobCore::count_tasks(const StageKey& stage_key, StageAgents& agents) {
  const auto& [order, stage] = stage_key;
  const auto add = [&](const JobQueueKey& key, std::size_t number) {
    instances_.count_agents(key, number);
    const JobSpec& spec = instances_.record(key).spec;
    for (const auto& [id, count] : instances_.jobs().at(key).stages[number].on) {
      if (const AgentRecord* agent = registry_.find(id)) {
        agents.add_tasks(*agent, spec, number, static_cast<std::int32_t>(count));
      }
    }
  };
  std::set<JobQueueKey> others;
  std::vector<std::string> names = agents.rules().names();
  names.push_back(instances_.record(order).spec.service);
  for (const std::string& name : names) {
    const std::set<JobQueueKey>& called = instances_.names().called(name);
    others.insert(called.begin(), called.end());
  }
  others.insert(order);
  for (const JobQueueKey& key : others) {
    for (std::size_t i = 0; i < instances_.jobs().at(key).stages.size(); ++i) {
      if (key != order || i == stage || !agents.rules().names().empty()) add(key, i);
    }
  }
}

// Placement rules forbid all agents for now. That may change when tasks of these jobs begin or end.
void JobCore::await_others(const JobSpec& job, const PlacementRules& rules) {
  for (std::string& name : rules.names()) awaited_jobs_.insert(std::move(name));
  awaited_jobs_.insert(job.service.empty() ? job.id.value() : job.service);
}

bool JobCore::is_awaited(const ClusterEvent& event) const {
  using Kind = ClusterEvent::Kind;
  if (awaited_jobs_.empty()) return false;
  if (event.kind == Kind::agent_lost || event.kind == Kind::agent_changed) return true;
  if (event.kind != Kind::task_launched && event.kind != Kind::task_ended) return false;
  const JobRecord* job = registry_.find(event.job);
  return job != nullptr &&
         (awaited_jobs_.contains(job->spec.id.value()) || awaited_jobs_.contains(job->spec.name) ||
          awaited_jobs_.contains(job->spec.service));
}

Executors JobCore::executors_of(const JobRecord& job, const StageSpec& stage) const {
  if (stage.settings.executor.empty()) return std::nullopt;
  std::map<AgentId, TaskId> executors;
  for (std::size_t i = 0; i < job.tasks.size(); ++i) {
    if (job.spec.stages[i].name != stage.settings.executor) continue;
    for (const JobTask& instance : job.tasks[i]) {
      if (instance.state != JobTask::State::launched) continue;
      const TaskRecord* task = registry_.find(TaskKey{jobs_framework(), instance.task});
      if (task && !task->kill_requested) executors.emplace(task->agent, instance.task);
    }
  }
  return executors;
}

std::string JobCore::unmet_by(const AgentId& agent, const std::vector<std::string>& needs,
                              const FeaturesOfAgents& reported) const {
  if (needs.empty()) return {};
  for (const FeaturesOfAgents* all : {&reported, &rooms_.features()}) {
    if (const auto known = all->find(agent); known != all->end()) {
      return unmet_need(needs, known->second);
    }
  }
  return {};
}

}  // namespace cluster::jobs
