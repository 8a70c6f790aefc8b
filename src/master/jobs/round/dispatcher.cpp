#include "master/jobs/round/dispatcher.hpp"

#include <algorithm>
#include <deque>
#include <iterator>
#include <map>
#include <set>

#include "master/jobs/gangs.hpp"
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
struct Dispatcher::RoleQueue {
  std::string role;
  Precedence in_team;
  JobTurns first_turns;
  JobTurns::Rank first{};           // Decides between roles with equal shares.
  std::deque<JobQueueKey> again{};  // They got a place in their last turn.
  std::string team{};               // Only `LaterQueues` sets it.
};

// Holds back the queues of a team while it has one that it ranks higher.
class Dispatcher::LaterQueues {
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

void Dispatcher::serve_restarts() {
  while (const std::optional<Holder> owner = parts_.kept.take_next()) {
    for (const JobQueueKey& order : parts_.kept.jobs_of(*owner)) {
      if (parts_.count_waiting({order, owner->number}) > 0) use_kept_rooms({order, owner->number});
    }
    if (round_.market.has_time()) continue;
    round_.next = round_.now;
    return;
  }
}

// The instances choose among all agents as usual, and each launch uses up one room.
void Dispatcher::use_kept_rooms(const StageKey& stage) {
  Allocator& allocator = round_.market.allocator;
  const Holder owner = restart_holder_of(parts_.job_of(stage), stage.second);
  Ledger::Rows rooms = parts_.kept.release(owner, allocator);
  std::set<AgentId> agents;
  std::set<AgentId> former;
  std::size_t held = 0;
  for (const Hold& room : rooms) {
    if (room.held.empty()) continue;
    ++held;
    agents.insert(room.agent);
    if (room.stage.first.job == stage.first.job) former.insert(room.agent);
  }
  for (const AgentId& agent : agents) {
    allocator.set_kept(agent, true);  // No framework comes first.
    parts_.rooms.refresh(agent, round_.market);
  }
  chooser_.set_former_agents(std::move(former));
  parts_.failures.forget_starved(stage);
  open_[stage.first] = {stage.second};
  const std::size_t first = round_.effects.launches.size();
  const std::size_t placed = round_.placed;
  while (round_.placed < placed + held &&
         parts_.instances.launching_count() < parts_.tuning.launching_max) {
    if (!place_next(stage.first)) break;
  }
  std::ranges::stable_partition(rooms, [](const Hold& room) { return !room.held.empty(); });
  std::size_t moved = round_.placed - placed;
  for (std::size_t i = first; i < round_.effects.launches.size(); ++i) {
    const auto used = std::ranges::find(rooms, round_.effects.launches[i].agent, &Hold::agent);
    if (used == rooms.end()) continue;
    rooms.erase(used);
    --moved;
  }
  rooms.resize(rooms.size() - std::min(rooms.size(), moved));
  parts_.kept.restore(owner, std::move(rooms), round_.now, allocator);
  for (const AgentId& agent : agents) {
    allocator.set_kept(agent, parts_.ledger.has_on(agent, HoldKind::preemption));
    parts_.rooms.refresh(agent, round_.market);
  }
  chooser_.set_former_agents({});
  open_.erase(stage.first);
  chooser_.compared().forget(stage);
  if (round_.placed == placed) {
    parts_.rooms.collect(allocator);  // A failed attempt is no reason for another one.
  } else if (parts_.instances.has_demand()) {
    round_.next = round_.now;  // Blocked classes have not seen what is left over.
  }
}

void Dispatcher::serve_all() {
  const std::map<JobClass, bool> active = parts_.failures.blocked().active();
  const JobTurns no_turns(parts_.served);
  std::map<Precedence, std::vector<RoleQueue>, std::greater<>> levels;
  for (const auto& [its_class, was_blocked] : active) {
    const JobTurns::Class& jobs = *parts_.instances.waiting().classes().find(its_class);
    std::vector<RoleQueue>& queues = levels[jobs.first.precedence];
    const JobTurns::Rank first = no_turns.first_rank_in(jobs);
    if (queues.empty() || queues.back().role != jobs.first.role ||
        queues.back().in_team != jobs.first.in_team)
      queues.push_back({.role = jobs.first.role,
                        .in_team = jobs.first.in_team,
                        .first_turns = no_turns,
                        .first = first});
    queues.back().first = std::min(queues.back().first, first);
    if (!was_blocked || !parking_.park(jobs, first.second, false))
      queues.back().first_turns.add(jobs);
  }
  for (auto& [precedence, queues] : levels) {
    std::erase_if(queues, [](const RoleQueue& queue) { return queue.first_turns.empty(); });
    std::ranges::sort(queues, {}, &RoleQueue::first);
    serve(queues);
  }
}

// Places instances of these jobs until no more can be placed.
void Dispatcher::serve(std::vector<RoleQueue>& queues) {
  const auto comes_first = [&](const RoleQueue& a, const RoleQueue& b) {
    return round_.market.allocator.goes_before(a.role, b.role);
  };
  std::size_t swept_at = SIZE_MAX;
  for (LaterQueues later(parts_.state, queues); !queues.empty(); later.refill(queues)) {
    const bool is_late =
        (round_.placed > 0 || round_.settled >= settled_min) && !round_.market.has_time();
    if (is_late || parts_.instances.launching_count() >= parts_.tuning.launching_max) {
      is_limited_ = true;
      if (is_late && round_.placed == 0) round_.next = round_.now;
      return;
    }
    const auto queue = std::ranges::min_element(queues, comes_first);
    JobTurns& turns = queue->first_turns;
    const JobQueueKey& order = turns.empty() ? queue->again.front() : turns.job();
    ++parts_.counts.visited;
    const bool is_placed = place_next(order);
    if (is_placed) queue->again.push_back(order);
    const bool is_parked =
        !is_placed && !turns.empty() && parking_.park(turns.job_class(), order, true);
    if (turns.empty()) {
      queue->again.pop_front();
    } else if (is_parked) {
      turns.pop_class();
    } else {
      if (!is_placed && !turns.job_class().first.is_refined) {
        parts_.instances.refine(order.job);
        ++round_.settled;
      }
      turns.pop_job();
    }
    if (turns.empty() && queue->again.empty()) queues.erase(queue);
    if (is_parked && queues.size() > unswept_roles_max &&
        std::exchange(swept_at, round_.placed) != round_.placed)
      sweep(queues);
  }
}

void Dispatcher::sweep(std::vector<RoleQueue>& queues) {
  for (RoleQueue& queue : queues) {
    JobTurns& turns = queue.first_turns;
    while (!turns.empty() && parking_.park(turns.job_class(), turns.job(), false))
      turns.pop_class();
  }
  std::erase_if(queues, [](const RoleQueue& queue) {
    return queue.first_turns.empty() && queue.again.empty();
  });
}

// Places one instance of a job, or the instances of a gang. Returns false if no more of the job can
// be placed in this round.
bool Dispatcher::place_next(const JobQueueKey& order) {
  const JobProgress& book = parts_.instances.jobs().at(order);
  const auto [known, is_new] = open_.try_emplace(order);
  std::vector<std::size_t>& open = known->second;
  for (std::size_t number = book.stages.size(); is_new && number-- > 0;) {
    if (JobInstances::launchable(book, book.stages[number]) > 0) open.push_back(number);
  }
  for (std::size_t unplaced = 0; !open.empty(); open.pop_back()) {
    const std::size_t number = open.back();
    const StageProgress& entry = book.stages[number];
    if (JobInstances::launchable(book, entry) == 0) continue;
    if (unplaced > 0) ++parts_.counts.visited;
    if (unplaced++ == unplaced_stages_max) {
      const WaitingJobs& waiting = parts_.instances.waiting();
      if (parking_.park(*waiting.classes().find(waiting.jobs().at(order)), order, false)) break;
    }
    const StageKey stage{order, number};
    bool is_placed = false;
    const StageSpec& spec = parts_.instances.record(order).spec.stages[number];
    const std::size_t together = spec.settings.gang ? entry.ready.size() : 1;
    if (parts_.ledger.holds_agents() &&
        parts_.ledger.review_exemptions(parts_.instances.record(order), number,
                                        gang_resources(spec, together), round_.market.allocator)) {
      chooser_.compared().forget(stage);
      parts_.failures.forget_starved(stage);
    }
    if (auto why = round_.array_shares.refusal(parts_.state, parts_.instances, spec);
        !why.empty()) {
      parts_.failures.refuse(stage, std::move(why));
      round_.wake_at(round_.now + std::chrono::seconds(5));  // The share may be raised.
    } else {
      is_placed = placer_.place(stage);
    }
    if (!is_placed || entry.ready.empty()) chooser_.compared().finish(stage);
    if (!is_placed) continue;
    for (std::size_t i = 0; i < together; ++i) round_.array_shares.on_launch();
    parts_.served = order;
    return true;
  }
  return false;
}

}  // namespace cluster::jobs
