// Decides which job is placed next. The most important jobs come first. Among others, the role with
// the smallest share does, and its jobs take turns, oldest first.
#include <algorithm>
#include <deque>

#include "master/jobs/round.hpp"

namespace cluster::jobs {

// The jobs of one role and importance.
struct JobCore::RoleQueue {
  std::string role;
  JobTurns first_turns;
  JobTurns::Rank first{};           // Decides between roles with equal shares.
  std::deque<JobQueueKey> again{};  // They got a place in their last turn.
};

void JobCore::serve_all(Time now, Round& round) {
  const auto were_parked = std::exchange(parked_, {});
  const JobTurns no_turns(served_);
  std::map<Importance, std::vector<RoleQueue>, std::greater<>> levels;
  for (const JobTurns::Class& jobs : instances_.update_waiting().classes()) {
    std::vector<RoleQueue>& queues = levels[jobs.first.importance];
    const JobTurns::Rank first = no_turns.first_rank_in(jobs);
    if (queues.empty() || queues.back().role != jobs.first.role)
      queues.push_back({.role = jobs.first.role, .first_turns = no_turns, .first = first});
    queues.back().first = std::min(queues.back().first, first);
    if (!were_parked.contains(jobs.first) || !park(jobs, round))
      queues.back().first_turns.add(jobs);
  }
  for (auto& [importance, queues] : levels) {
    std::erase_if(queues, [](const RoleQueue& queue) { return queue.first_turns.empty(); });
    std::ranges::sort(queues, {}, &RoleQueue::first);
    serve(now, queues, round);
  }
}

// Places instances of these jobs until no more can be placed.
void JobCore::serve(Time now, std::vector<RoleQueue>& queues, Round& round) {
  const auto comes_first = [&](const RoleQueue& a, const RoleQueue& b) {
    return round.market.allocator.goes_before(a.role, b.role);
  };
  while (!queues.empty()) {
    const bool is_late = round.placed > 0 && !round.market.has_time();
    if (is_late || instances_.launching_count() >= tuning_.launching_max) {
      is_limited_ = true;
      return;
    }
    const auto queue = std::ranges::min_element(queues, comes_first);
    JobTurns& turns = queue->first_turns;
    const JobQueueKey& order = turns.empty() ? queue->again.front() : turns.job();
    ++counts_.visited;
    const bool is_placed = place_next(now, order, round);
    if (is_placed) queue->again.push_back(order);
    if (turns.empty()) {
      queue->again.pop_front();
    } else if (!is_placed && park(turns.job_class(), round)) {
      turns.pop_class();
    } else {
      turns.pop_job();
    }
    if (turns.empty() && queue->again.empty()) queues.erase(queue);
  }
}

// Returns true, and records why, if no job of the class can get a place in the rest of the round.
bool JobCore::park(const JobTurns::Class& jobs, Round& round) {
  if (jobs.first.shape.empty()) return false;
  const StageKey stage = *jobs.second.begin();
  const JobSpec& job = instances_.record(stage.first).spec;
  const StageSpec& spec = job.stages[stage.second];
  const Allocator& allocator = round.market.allocator;
  const auto refusal = allocator.refusal_of(
      {jobs_framework(), AgentId(), spec.resources, account_of(job, stage.second)});
  if (refusal && !refusal->is_of_agent) {
    parked_[jobs.first] = refusal->why;
    return true;
  }
  if (is_within_guarantee(spec, allocator) || !rooms_.is_full_for(spec.resources)) return false;
  parked_[jobs.first] = room_maker_.why_limit_is_kept(stage, spec);
  return true;
}

// Returns the jobs that still wait, without those of parked classes, in the order of their turns.
JobCore::JobsByImportance JobCore::jobs_in_turn() {
  JobsByImportance all;
  for (const auto& [its_class, jobs] : instances_.update_waiting().classes()) {
    if (parked_.contains(its_class)) continue;
    for (const auto& [order, stage] : jobs) all[its_class.importance].push_back(order);
    counts_.visited += jobs.size();
  }
  for (auto& [importance, jobs] : all) {
    std::ranges::sort(jobs);
    std::ranges::rotate(jobs, std::ranges::upper_bound(jobs, served_));
  }
  return all;
}

std::string JobCore::why_refused(const StageKey& stage) const {
  if (const auto own = refused_.find(stage); own != refused_.end()) return own->second;
  const auto& waiting = instances_.waiting().jobs();
  const auto job = waiting.find(stage.first);
  const auto parked = job == waiting.end() ? parked_.end() : parked_.find(job->second);
  return parked == parked_.end() ? "" : parked->second;
}

}  // namespace cluster::jobs
