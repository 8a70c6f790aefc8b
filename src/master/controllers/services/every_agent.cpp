// Keeps one instance of a service on each agent that suits it (`ServiceSettings::every_agent`).
//
// Its versions have the placement rule `unique` for agents, so the engine only has to choose the
// number of instances, and those that must end.
#include <algorithm>
#include <chrono>
#include <cstdint>
#include <set>

#include "base/task/spec_rules.hpp"
#include "master/controllers/services/instance_share.hpp"
#include "master/controllers/services/round.hpp"
#include "master/jobs/fit/stage_agents.hpp"
#include "master/service_rules/record.hpp"

namespace cluster::services {

bool ServiceCore::follow_agents(Round& round) {
  const Instances* target = round.find(round.goals.front().version);
  round.live.follows_agents = round.settings().every_agent && target != nullptr;
  if (!round.live.follows_agents) return false;
  round.wake(round.at.now + std::chrono::seconds(10));  // Features change without an event.

  const JobSpec& job = target->job->spec;
  const FeaturesByAgent features = round.news.features ? round.news.features() : FeaturesByAgent();
  std::set<AgentId> occupied;
  for (const Instance& one : target->all) {
    if (one.is_wanted) occupied.insert(one.agent);
  }
  jobs::StageAgents agents(job, 0);
  jobs::PlacementRules& placement = agents.rules();
  std::set<AgentId> suitable;
  for (const auto& [id, agent] : state_.agents()) {
    if (is_leaving(agent) || jobs::is_booked_for_others(bookings_, id, role_of(job))) continue;
    if (placement.judge(placement.class_of(agent)).broken) continue;
    const auto known = features.find(id);
    const auto* reported = known == features.end() ? nullptr : &known->second.get();
    // A deactivated or unreachable agent keeps the instance that it has.
    if (occupied.contains(id) || agents.add(agent, reported, nullptr).fits()) suitable.insert(id);
  }
  for (auto& [version, now] : round.versions) {
    // An earlier version that is still wanted would only start its instances there again.
    if (&now != target && round.goal_of(version) > 0) continue;
    for (const Instance& one : now.all) {
      if (!one.agent.empty() && !suitable.contains(one.agent)) mark_leaving(now, one.index);
    }
  }
  const std::uint32_t count = instances_within_share(
      state_, {.role = role_of(job)}, round.service.instances,
      std::min(static_cast<std::uint32_t>(suitable.size()), rules::instances_max));
  if (count == round.service.instances) return false;
  ServiceRecord next = round.service;
  scale(next, count, "one instance for each suitable agent", round.at.wall);
  save(round, next);
  return true;
}

}  // namespace cluster::services
