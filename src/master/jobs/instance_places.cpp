#include "master/jobs/instance_places.hpp"

#include <map>

namespace cluster::jobs {

InstancePlaces::InstancePlaces(const ClusterState& state, const JobRecord& job,
                               const std::map<AgentId, Shared<std::vector<AgentFeature>>>& features)
    : state_(state), job_(job), agents_(job.spec, 0) {
  PlacementRules& rules = agents_.rules();
  for (const auto& [id, other] : state.jobs()) {
    if (!is_terminal(other.state)) rules.add_from(other.spec);
  }
  for (const auto& [id, agent] : state.agents()) {
    const auto known = features.find(id);
    agents_.add(agent, known == features.end() ? nullptr : &known->second.get(), nullptr);
  }
  for (const auto& [id, other] : state.jobs()) {
    if (!is_terminal(other.state) && rules.counts(other.spec)) count(other);
  }
}

void InstancePlaces::count(const JobRecord& job) {
  for (std::size_t stage = 0; stage < job.tasks.size(); ++stage) {
    std::map<AgentId, std::int32_t> on;
    for (const JobTask& task : job.tasks[stage]) {
      if (task.state != JobTask::State::launched) continue;
      const TaskRecord* launched = state_.find(TaskKey{jobs_framework(), task.task});
      if (launched != nullptr) ++on[launched->agent];
    }
    for (const auto& [id, tasks] : on) {
      if (const AgentRecord* agent = state_.find(id)) {
        agents_.add_tasks(*agent, job.spec, stage, tasks);
      }
    }
  }
}

std::optional<PlaceRank> InstancePlaces::rank_of(const AgentId& agent, const AgentId& from) {
  const AgentRecord* source = state_.find(from);
  if (source != nullptr) agents_.add_tasks(*source, job_.spec, 0, -1);
  const auto rank = agents_.suitability_of(agent);
  if (source != nullptr) agents_.add_tasks(*source, job_.spec, 0, 1);
  return rank;
}

void InstancePlaces::move(const AgentId& from, const AgentId& to) {
  if (const AgentRecord* source = state_.find(from)) agents_.add_tasks(*source, job_.spec, 0, -1);
  if (const AgentRecord* target = state_.find(to)) agents_.add_tasks(*target, job_.spec, 0, 1);
}

}  // namespace cluster::jobs
