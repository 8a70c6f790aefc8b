#include "master/jobs/fit/stage_agents.hpp"

#include <algorithm>
#include <tuple>
#include <utility>

#include "api/rules/stage_needs.hpp"
#include "base/check.hpp"
#include "master/jobs/held/ledger.hpp"
#include "master/jobs/task.hpp"

namespace cluster::jobs {

const Resources& AgentRoom::free_with_reserved(const StageSpec& stage) const {
  if (reserved.empty() && !uses_only_reserved(stage)) return free;
  const auto [sum, is_new] = with_reserved.try_emplace({role_of(stage), stage.settings.reserved});
  if (is_new) sum->second = usable_by(stage, free, reserved);
  return sum->second;
}

StageAgents::StageAgents(const JobSpec& job, std::size_t stage, Executors executors)
    : job_(job),
      number_(stage),
      stage_(job.stages[stage]),
      is_service_(job.kind == JobKind::service),
      filters_(job, stage, std::move(executors)),
      rules_(job, stage) {}

Verdict StageAgents::add(const AgentRecord& agent, const std::vector<AgentFeature>* features,
                         AgentRoom* room, const std::string* problem) {
  const Resources* free = room == nullptr ? nullptr : &room->free_for(stage_);
  Verdict verdict =
      filters_.judge({agent, features, free, problem}, {Obstacle::rule, Obstacle::room});
  if (!verdict.fits()) {
    // An agent that is unavailable only for a while still counts for `spread`, and for preemption.
    const bool is_brief = verdict.obstacle == Obstacle::unusable ||
                          (verdict.hold != nullptr && is_brief_hold(verdict.hold->holder.kind));
    if (!is_brief) return verdict;
    room = nullptr;
  }
  CLUSTER_CHECK(seats_.empty() || seats_.back().agent->id < agent.id,
                "agents are added in the order of their ids", agent.id);
  seats_.push_back({.agent = &agent,
                    .room = room,
                    .its_class = rules_.class_of(agent),
                    .capacity = uses_reserved(stage_)
                                    ? capacity_for(stage_, usable_total(stage_, agent))
                                    : capacity_for(stage_, agent.total)});
  if (room != nullptr && !rules_.empty()) {
    rules_.add_room(seats_.back().its_class, capacity_for(stage_, *free));
  }
  return verdict;
}

bool StageAgents::suits_alike(const JobSpec& job, std::size_t number) const {
  const StageSpec& stage = job.stages[number];
  return can_be_shared() && job.kind == job_.kind && stage.resources == stage_.resources &&
         stage.settings == stage_.settings && needs_of_stage(job, number) == filters_.needs();
}

StageAgents::Seat* StageAgents::find(const AgentId& id) {
  const auto found = std::ranges::lower_bound(
      seats_, id, {}, [](const Seat& seat) -> const AgentId& { return seat.agent->id; });
  return found == seats_.end() || found->agent->id != id ? nullptr : &*found;
}

void StageAgents::prefer(const AgentId& agent) {
  if (Seat* seat = find(agent)) seat->is_common = false;
}

void StageAgents::add_tasks(const AgentRecord& agent, const JobSpec& of, std::size_t stage,
                            std::int32_t count) {
  const bool is_own = of.id == job_.id && stage == number_;
  const bool is_version = !is_own && !of.service.empty() && of.service == job_.service;
  const bool takes_gpus = of.stages[stage].resources.scalar("gpus") > Scalar();
  if (!is_own && !is_version && rules_.empty() && !takes_gpus) return;
  is_compared_ = false;
  Seat* seat = find(agent.id);
  // Also tasks on agents that get no further ones count for the rules.
  if (!rules_.empty()) {
    rules_.add_tasks(seat != nullptr ? seat->its_class : rules_.class_of(agent), of, stage, count);
  }
  if (seat == nullptr) return;
  if (is_own) seat->own += static_cast<std::uint32_t>(count);
  if (is_version) seat->others += static_cast<std::uint32_t>(count);
  if (takes_gpus && is_ranked_ && seat->room != nullptr) rank_again(*seat);
}

void StageAgents::rank_again(const Seat& seat) {
  Ranking& ranking = seat.room->has_problem ? troubled_ : offered_;
  const auto rank = rank_now(static_cast<std::uint32_t>(&seat - seats_.data()));
  if (rank) ranking.agents[seat.its_class].push(*rank);
  ranking.improvements.reset();
}

// Instances of a service go to the agent with the fewest of them, tasks of a batch to the one with
// the most free cpus. GPUs are kept together for larger requests.
std::optional<StageAgents::Rank> StageAgents::rank_now(std::uint32_t number) const {
  const Seat& seat = seats_[number];
  if (seat.room->is_closed || !has_room_for(stage_, seat.room->free_for(stage_)))
    return std::nullopt;
  const bool takes_reserved =
      uses_reserved(stage_) &&
      split_need(stage_, stage_.resources, seat.room->reserved).has_reserved();
  return Rank{.spread = is_service_ ? seat.own : 0,
              .is_common = seat.is_common && !takes_reserved,
              .others = is_service_ ? seat.others : 0,
              .gpus = gpu_cost(seat.agent->total, seat.room->free_for(stage_), stage_.resources),
              .used = Scalar() - seat.room->free_for(stage_).cpus(),
              .own = seat.own,
              .seat = number};
}

std::optional<StageAgents::Rank> StageAgents::rank_if_free(std::uint32_t number) const {
  const Seat& seat = seats_[number];
  if (seat.own >= seat.capacity) return std::nullopt;
  return Rank{.spread = is_service_ ? seat.own : 0, .is_common = seat.is_common, .seat = number};
}

void StageAgents::rank_all() {
  is_ranked_ = true;
  for (Ranking* ranking : {&offered_, &troubled_, &possible_}) {
    ranking->agents.resize(rules_.classes());
  }
  const bool needs_possible = is_service_ || !rules_.empty();
  for (std::uint32_t i = 0; i < seats_.size(); ++i) {
    const Seat& seat = seats_[i];
    if (seat.room != nullptr) {
      Ranking& ranking = seat.room->has_problem ? troubled_ : offered_;
      if (const auto rank = rank_now(i)) ranking.agents[seat.its_class].push(*rank);
    }
    if (!needs_possible) continue;
    if (const auto rank = rank_if_free(i)) possible_.agents[seat.its_class].push(*rank);
  }
  compare_values();
}

// Returns the best agent of a class, or null. Removes those that can run no further task.
const StageAgents::Rank* StageAgents::top_of(Ranking& ranking, PlacementRules::Class its_class,
                                             RankOf rank_of) {
  auto& queue = ranking.agents[its_class];
  while (!queue.empty()) {
    const Rank known = queue.top();
    const std::optional<Rank> now = (this->*rank_of)(known.seat);
    if (now == known) return &queue.top();
    queue.pop();
    if (now) queue.push(*now);
  }
  return nullptr;
}

std::optional<StageAgents::Place> StageAgents::place_of(Ranking& ranking,
                                                        PlacementRules::Class its_class,
                                                        RankOf rank_of) {
  const PlacementRules::Verdict verdict = rules_.judge(its_class);
  const Rank* top = verdict.broken ? nullptr : top_of(ranking, its_class, rank_of);
  if (top == nullptr) return std::nullopt;
  return Place{.crowded = verdict.crowded, .missing = verdict.missing, .rank = *top};
}

std::optional<StageAgents::Place> StageAgents::best_of(Ranking& ranking, RankOf rank_of) {
  if (ranking.improvements != rules_.improvements()) {
    ranking.improvements = rules_.improvements();
    ranking.best = {};
    for (PlacementRules::Class i = 0; i < ranking.agents.size(); ++i) {
      if (const auto place = place_of(ranking, i, rank_of)) ranking.best.push(*place);
    }
  }
  while (!ranking.best.empty()) {
    const Place known = ranking.best.top();
    const auto now = place_of(ranking, seats_[known.rank.seat].its_class, rank_of);
    if (now == known) return known;
    ranking.best.pop();
    if (now) ranking.best.push(*now);
  }
  return std::nullopt;
}

// Finds the values that the rule `spread` compares: agents that are full of the stage's own tasks
// do not count. Returns true if that changes the rule.
bool StageAgents::compare_values() {
  if (std::exchange(is_compared_, true) || !rules_.has_spread()) return false;
  std::vector<bool> is_open(possible_.agents.size());
  for (PlacementRules::Class i = 0; i < is_open.size(); ++i) {
    is_open[i] = top_of(possible_, i, &StageAgents::rank_if_free) != nullptr;
  }
  return rules_.set_open(is_open);
}

std::optional<StageAgents::Place> StageAgents::best_now() {
  const auto best = best_of(offered_, &StageAgents::rank_now);
  return best ? best : best_of(troubled_, &StageAgents::rank_now);
}

std::optional<StageAgents::Choice> StageAgents::choose() {
  if (!is_ranked_) rank_all();
  std::optional<Place> best = best_now();
  if (!best && compare_values()) best = best_now();
  if (!best) return std::nullopt;
  const Seat& seat = seats_[best->rank.seat];
  const auto quality = [](const Place& place) {
    return std::tuple(place.crowded, place.missing, place.rank.spread);
  };
  bool is_best = quality(*best) == std::tuple(0u, std::uint64_t{0}, 0u);
  if (!is_best) {
    const auto ideal = best_of(possible_, &StageAgents::rank_if_free);
    is_best = !ideal || quality(*best) <= quality(*ideal);
  }
  return Choice{.agent = seat.agent, .room = seat.room, .is_best = is_best};
}

std::optional<StageAgents::Suitability> StageAgents::suitability_of(const AgentId& agent) {
  if (!is_ranked_) rank_all();
  const Seat* seat = find(agent);
  if (seat == nullptr || seat->own >= seat->capacity) return std::nullopt;
  const PlacementRules::Verdict verdict = rules_.judge(seat->its_class);
  if (verdict.broken) return std::nullopt;
  return Suitability{verdict.crowded, verdict.missing, seat->own};
}

Obstacle StageAgents::obstacle_of(const AgentId& agent, std::size_t* rule) {
  if (!is_ranked_) rank_all();
  compare_values();
  const Seat* seat = find(agent);
  CLUSTER_CHECK(seat != nullptr, "the agent was added without an obstacle", agent);
  if (const auto broken = rules_.judge(seat->its_class).broken) {
    if (rule != nullptr) *rule = *broken;
    return Obstacle::rule;
  }
  const bool has_room = seat->room != nullptr && !seat->room->is_closed &&
                        has_room_for(stage_, seat->room->free_for(stage_));
  return has_room ? Obstacle::none : Obstacle::room;
}

std::string StageAgents::why_forbidden() {
  if (!is_ranked_) rank_all();
  compare_values();
  std::map<std::string, std::size_t> reasons;
  for (const Seat& seat : seats_) {
    const auto broken = rules_.judge(seat.its_class).broken;
    if (!broken) return {};
    ++reasons[rules_.why(seat.its_class, *broken)];
  }
  const auto most =
      std::ranges::max_element(reasons, {}, [](const auto& reason) { return reason.second; });
  if (most == reasons.end()) return {};
  return most->first + " (" + std::to_string(most->second) + " of " +
         std::to_string(seats_.size()) + " agents)";
}

}  // namespace cluster::jobs
