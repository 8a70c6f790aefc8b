// Decides which job is placed next. Among jobs of equal precedence, the role with the smallest
// share comes first, and its jobs take turns, oldest first. A team's own classes and priorities
// decide only which of its jobs take part.
#include <algorithm>
#include <deque>
#include <iterator>
#include <map>
#include <set>

#include "master/jobs/gangs.hpp"
#include "master/jobs/round.hpp"
#include "master/state/teams.hpp"

namespace cluster::jobs {

namespace {

// A round that has taken long ends only after some progress: a launch, or so many classes and jobs
// that the next round need not visit.
constexpr std::size_t settled_min = 8;
// Choosing a role compares all of them. With more, those without a chance are removed in one pass.
constexpr std::size_t unswept_roles_max = 16;
// After so many stages of a job have found no place, its class is examined instead of the others.
constexpr std::size_t unplaced_stages_max = 64;

}  // namespace

// The jobs of one role and precedence.
struct JobCore::RoleQueue {
  std::string role;
  Precedence in_team;
  JobTurns first_turns;
  JobTurns::Rank first{};           // Decides between roles with equal shares.
  std::deque<JobQueueKey> again{};  // They got a place in their last turn.
  std::string team{};               // Only `LaterQueues` sets it.
};

// Holds back the queues of a team while it has one that it ranks higher.
class JobCore::LaterQueues {
 public:
  LaterQueues(const ClusterState& state, std::vector<RoleQueue>& queues) {
    if (std::ranges::all_of(
            queues, [&](const RoleQueue& one) { return one.in_team == queues.front().in_team; }))
      return;
    for (RoleQueue& queue : std::exchange(queues, {})) {
      queue.team = registry::team_of_role(state.tables(), queue.role);
      std::vector<RoleQueue>& level = teams_[queue.team][queue.in_team];
      level.push_back(std::move(queue));
    }
    refill(queues);
  }

  // Adds the next queues of the teams that have none left.
  void refill(std::vector<RoleQueue>& queues) {
    if (teams_.empty() || queues.size() == size_) return;
    std::set<std::string> present;
    for (const RoleQueue& queue : queues) present.insert(queue.team);
    for (auto& [team, levels] : teams_) {
      if (present.contains(team)) continue;
      std::ranges::move(levels.begin()->second, std::back_inserter(queues));
      levels.erase(levels.begin());
    }
    std::erase_if(teams_, [](const auto& team) { return team.second.empty(); });
    std::ranges::sort(queues, {}, &RoleQueue::first);
    size_ = queues.size();
  }

 private:
  std::map<std::string, std::map<Precedence, std::vector<RoleQueue>, std::greater<>>> teams_;
  std::size_t size_ = SIZE_MAX;  // The last refill has left so many queues.
};

void JobCore::serve_all(Time now, Round& round) {
  const std::map<JobClass, bool> active = blocked_.active();
  const JobTurns no_turns(served_);
  std::map<Precedence, std::vector<RoleQueue>, std::greater<>> levels;
  for (const auto& [its_class, was_blocked] : active) {
    const JobTurns::Class& jobs = *instances_.waiting().classes().find(its_class);
    std::vector<RoleQueue>& queues = levels[jobs.first.precedence];
    const JobTurns::Rank first = no_turns.first_rank_in(jobs);
    if (queues.empty() || queues.back().role != jobs.first.role ||
        queues.back().in_team != jobs.first.in_team)
      queues.push_back({.role = jobs.first.role,
                        .in_team = jobs.first.in_team,
                        .first_turns = no_turns,
                        .first = first});
    queues.back().first = std::min(queues.back().first, first);
    if (!was_blocked || !park(jobs, first.second, false, round))
      queues.back().first_turns.add(jobs);
  }
  for (auto& [precedence, queues] : levels) {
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
  std::size_t swept_at = SIZE_MAX;
  for (LaterQueues later(registry_, queues); !queues.empty(); later.refill(queues)) {
    const bool is_late =
        (round.placed > 0 || round.settled >= settled_min) && !round.market.has_time();
    if (is_late || instances_.launching_count() >= tuning_.launching_max) {
      is_limited_ = true;
      if (is_late && round.placed == 0) round.next = now;
      return;
    }
    const auto queue = std::ranges::min_element(queues, comes_first);
    JobTurns& turns = queue->first_turns;
    const JobQueueKey& order = turns.empty() ? queue->again.front() : turns.job();
    ++counts_.visited;
    const bool is_placed = place_next(now, order, round);
    if (is_placed) queue->again.push_back(order);
    const bool is_parked =
        !is_placed && !turns.empty() && park(turns.job_class(), order, true, round);
    if (turns.empty()) {
      queue->again.pop_front();
    } else if (is_parked) {
      turns.pop_class();
    } else {
      if (!is_placed && !turns.job_class().first.is_refined) {
        instances_.refine(order.job);
        ++round.settled;
      }
      turns.pop_job();
    }
    if (turns.empty() && queue->again.empty()) queues.erase(queue);
    if (is_parked && queues.size() > unswept_roles_max &&
        std::exchange(swept_at, round.placed) != round.placed)
      sweep(queues, round);
  }
}

void JobCore::sweep(std::vector<RoleQueue>& queues, Round& round) {
  for (RoleQueue& queue : queues) {
    JobTurns& turns = queue.first_turns;
    while (!turns.empty() && park(turns.job_class(), turns.job(), false, round)) turns.pop_class();
  }
  std::erase_if(queues, [](const RoleQueue& queue) {
    return queue.first_turns.empty() && queue.again.empty();
  });
}

// Places one instance of a job, or the instances of a gang. Returns false if no more of the job can
// be placed in this round.
bool JobCore::place_next(Time now, const JobQueueKey& order, Round& round) {
  const JobProgress& book = instances_.jobs().at(order);
  const auto [known, is_new] = round.open.try_emplace(order);
  std::vector<std::size_t>& open = known->second;
  for (std::size_t number = book.stages.size(); is_new && number-- > 0;) {
    if (JobInstances::launchable(book, book.stages[number]) > 0) open.push_back(number);
  }
  for (std::size_t unplaced = 0; !open.empty(); open.pop_back()) {
    const std::size_t number = open.back();
    const StageProgress& entry = book.stages[number];
    if (JobInstances::launchable(book, entry) == 0) continue;
    if (unplaced > 0) ++counts_.visited;
    if (unplaced++ == unplaced_stages_max) {
      const WaitingJobs& waiting = instances_.waiting();
      if (park(*waiting.classes().find(waiting.jobs().at(order)), order, false, round)) break;
    }
    const StageKey stage{order, number};
    bool is_placed = false;
    const StageSpec& spec = instances_.record(order).spec.stages[number];
    const std::size_t together = spec.settings.gang ? entry.ready.size() : 1;
    if (!holds_.empty() &&
        holds_.review_exemptions(stage, gang_resources(spec, together), round.market.allocator)) {
      round.agents.forget(stage);
      round.were_starved.erase(stage);
      starved_.erase(stage);
    }
    if (auto why = round.array_shares.refusal(registry_, instances_, spec); !why.empty()) {
      refused_[stage] = std::move(why);
      round.next = std::min(round.next, now + std::chrono::seconds(5));  // The share may be raised.
    } else if (spec.settings.gang) {
      is_placed = place_gang(now, stage, round);
    } else if (auto place = find_next(now, stage, round)) {
      launch(now, *std::move(place), round);
      is_placed = true;
    }
    if (!is_placed || entry.ready.empty()) round.agents.finish(stage);
    if (!is_placed) continue;
    for (std::size_t i = 0; i < together; ++i) round.array_shares.on_launch();
    served_ = order;
    return true;
  }
  return false;
}

}  // namespace cluster::jobs
