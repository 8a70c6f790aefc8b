#include "api/lists/demand.hpp"

#include <algorithm>
#include <cstdint>
#include <set>
#include <string_view>
#include <utility>

#include "api/model/holdings.hpp"
#include "api/model/task_counts.hpp"
#include "base/reasons/reasons.hpp"

namespace cluster::operators {
namespace {

// Returns the stages that wait for an earlier one, and therefore need nothing yet.
std::set<std::size_t> stages_behind_others(const JobRecord& job) {
  using Outcome = StageRecord::Outcome;
  const std::vector<StageSpec>& stages = job.spec.stages;
  std::map<std::string_view, std::vector<std::size_t>> successors;
  std::vector<std::size_t> blockers;
  for (std::size_t stage = 0; stage < stages.size(); ++stage) {
    for (const std::string& before : stages[stage].after) successors[before].push_back(stage);
    const JobCount count = cluster::count_tasks(job, stage);
    const bool is_over = stage < job.stages.size()
                             ? job.stages[stage].outcome != Outcome::open && count.launched == 0
                             : count.succeeded == count.total;
    if (!is_over) blockers.push_back(stage);
  }
  std::set<std::size_t> blocked;
  while (!blockers.empty()) {
    const std::string& name = stages[blockers.back()].name;
    blockers.pop_back();
    for (const std::size_t next : successors[name]) {
      // A skipped stage has ended at once, although the stages before it may still run.
      const bool is_skipped =
          next < job.stages.size() && job.stages[next].outcome == Outcome::skipped;
      if (blocked.insert(next).second && is_skipped) blockers.push_back(next);
    }
  }
  return blocked;
}

std::string why_unlisted_tasks_wait(const JobRecord& job) {
  if (job.is_held) return reasons::job_held().text;
  if (!job.waits_for.empty()) return reasons::job_pending(job.waits_for.front().value()).text;
  return reasons::not_examined(job.spec.id.value()).text;
}

std::vector<WaitingTasks> waiting_by_resources(const std::vector<wire::TaskRow>& rows,
                                               const std::vector<const JobRecord*>& jobs) {
  std::vector<WaitingTasks> groups;
  std::map<std::string, std::size_t> indexes;  // The index of each group, by its resources.
  const auto add = [&](const Resources& resources, const std::string& why, std::uint64_t count) {
    const auto [index, is_new] = indexes.try_emplace(resources.to_string(), groups.size());
    if (is_new) groups.push_back({.resources = resources, .why = why});
    std::uint32_t& sum = groups[index->second].count;
    sum = static_cast<std::uint32_t>(std::min<std::uint64_t>(sum + count, UINT32_MAX));
  };
  std::map<std::pair<JobId, std::size_t>, std::uint64_t> listed;  // By job and stage.
  for (const wire::TaskRow& task : rows) {
    if (wire::typed_reason_of(task) == reasons::stage_pending) continue;
    add(task.resources, task.why, 1);
    if (task.job) ++listed[{task.job->job, task.job->stage}];
  }
  for (const JobRecord* job : jobs) {
    if (job->state != JobState::active) continue;
    // As in the rows, all stages of such a job wait for the job and not for each other.
    const bool waits_as_whole = job->is_held || !job->waits_for.empty();
    const auto blocked = waits_as_whole ? std::set<std::size_t>() : stages_behind_others(*job);
    for (std::size_t stage = 0; stage < job->spec.stages.size(); ++stage) {
      const std::uint64_t all = cluster::count_tasks(*job, stage).waiting;
      if (all == 0 || blocked.contains(stage)) continue;
      if (const std::uint64_t counted = listed[{job->spec.id, stage}]; counted < all)
        add(job->spec.stages[stage].resources, why_unlisted_tasks_wait(*job), all - counted);
    }
  }
  return groups;
}

}  // namespace

void LatestEnds::add(const AgentId& agent, WallTime ended_at) {
  WallTime& latest = by_agent[agent];
  latest = std::max(latest, ended_at);
  oldest = std::min(oldest, ended_at);
}

Demand demand_of(const wire::AgentRows& agents, const std::vector<wire::TaskRow>& waiting,
                 const LatestEnds& ends, WallTime now, const std::vector<const JobRecord*>& jobs) {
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
  demand.waiting = waiting_by_resources(waiting, jobs);
  // Tasks that fit will be launched in a moment.
  std::erase_if(demand.waiting, [&](const WaitingTasks& tasks) {
    return std::ranges::any_of(
        free, [&](const Resources& room) { return room.contains(tasks.resources); });
  });
  return demand;
}

}  // namespace cluster::operators
