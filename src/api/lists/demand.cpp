#include "api/lists/demand.hpp"

#include <algorithm>
#include <utility>

#include "api/model/holdings.hpp"
#include "base/reasons/reasons.hpp"

namespace cluster::operators {
namespace {

// Tasks of later stages need nothing yet.

}  // namespace

void LatestEnds::add(const AgentId& agent, WallTime ended_at) {
  WallTime& latest = by_agent[agent];
  latest = std::max(latest, ended_at);
  oldest = std::min(oldest, ended_at);
}

Demand demand_of(const wire::AgentRows& agents, const std::vector<wire::TaskRow>& waiting,
                 const LatestEnds& ends, WallTime now) {
  Demand demand;
  std::vector<Resources> free;
  for (const wire::AgentRow& row : agents.rows) {
    const AgentRecord& agent = row.record;
    if (!row.connected || agent.state != AgentRecord::State::registered) continue;
    AgentUse use{.id = agent.id.value(),
                 .hostname = agent.hostname,
                 .service = registry::to_string(agent.service),
                 .tasks = row.tasks,
                 .total = agent.total};
    if (row.tasks == 0) {
      const auto end = ends.by_agent.find(agent.id);
      // A forgotten end was before all known ones.
      const WallTime last_use = end != ends.by_agent.end()      ? end->second
                                : ends.oldest < WallTime::max() ? ends.oldest
                                                                : agent.since;
      const WallTime since = std::max(last_use, agent.since);
      use.idle = std::chrono::duration_cast<Duration>(std::max(now, since) - since);
    }
    demand.agents.push_back(std::move(use));
    const bool takes_tasks =
        agent.service == AgentRecord::Service::active &&
        std::ranges::none_of(row.problems, &wire::AgentProblem::blocks_launches);
    if (takes_tasks) free.push_back(agent.total - row.used);
  }
  std::map<std::string, std::size_t> groups;  // The index of each group, by its resources.
  for (const wire::TaskRow& task : waiting) {
    if (wire::typed_reason_of(task) == reasons::stage_pending) continue;
    const auto [group, is_new] =
        groups.try_emplace(task.resources.to_string(), demand.waiting.size());
    if (is_new) demand.waiting.push_back({.resources = task.resources, .why = task.why});
    ++demand.waiting[group->second].count;
  }
  // Tasks that fit will be launched in a moment.
  std::erase_if(demand.waiting, [&](const WaitingTasks& tasks) {
    return std::ranges::any_of(
        free, [&](const Resources& room) { return room.contains(tasks.resources); });
  });
  return demand;
}

}  // namespace cluster::operators
