// The agents on which the tasks of one stage can run, and which of them is the best for the next
// task. The job scheduler and the explanations for people use it. Pure.
//
// Placing a task takes a time that depends on the number of classes (placement_rules.hpp), not on
// that of the agents or tasks.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <queue>
#include <string>
#include <utility>
#include <vector>

#include "api/model/importance.hpp"
#include "api/model/job_reserves.hpp"
#include "cluster/allocator.hpp"
#include "master/jobs/fit/filters.hpp"

namespace cluster::jobs {

// The resources of an agent that can be used at present.
struct AgentRoom {
  Resources free{};
  bool has_problem = false;                // Other agents are preferable.
  bool is_closed = false;                  // It gets no further tasks for now.
  std::optional<Resources> best_effort{};  // Replaces `free` for such tasks: see `BestEffortRoom`.
  std::vector<Reservation> reserved{};     // Free reservations that jobs may use, beside `free`.
  // Caches `free_for` by role and setting. Whoever changes the room clears it.
  mutable std::map<std::pair<std::string, ReservedResources>, Resources> with_reserved{};

  const Resources& free_for(bool may_reclaim) const {
    return may_reclaim && best_effort ? *best_effort : free;
  }
  const Resources& free_for(const StageSpec& stage) const {
    return uses_reserved(stage) ? free_with_reserved(stage) : free_for(is_best_effort(stage));
  }
  const Resources& free_with_reserved(const StageSpec&) const;
};

class StageAgents {
 public:
  // `job` must outlive this object.
  StageAgents(const JobSpec& job, std::size_t stage, Executors executors = {});

  // Call the following functions in this order. The rules of other jobs come first.
  Filters& filters() { return filters_; }
  PlacementRules& rules() { return rules_; }
  const PlacementRules& rules() const { return rules_; }
  // Adds an agent, in the order of the ids, and returns the filters' verdict, apart from placement
  // rules and room. `room` is null if nothing of the agent can be used at present; for the other
  // arguments see `Candidate`. Agent and room must outlive this object; the room may shrink.
  Verdict add(const AgentRecord&, const std::vector<AgentFeature>* features, AgentRoom* room,
              const std::string* problem = nullptr);
  // The stage's tasks prefer this agent, which was added, to others that suit them as well.
  void prefer(const AgentId&);
  // Counts tasks that run or are being launched, or no longer counts them if `count` is negative.
  // May also be called later.
  void add_tasks(const AgentRecord&, const JobSpec& of, std::size_t stage, std::int32_t count);

  struct Choice {
    const AgentRecord* agent = nullptr;
    AgentRoom* room = nullptr;
    // False: there is a better agent, of which too little can be used at present.
    bool is_best = true;
  };
  // Returns the best agent for the next task; none if no agent can run it now.
  std::optional<Choice> choose();

  // Says how well an agent suits the next task, whatever is free there now. The lowest is the best.
  struct Suitability {
    std::uint32_t crowded = 0;  // See `PlacementRules::Verdict`.
    std::uint64_t missing = 0;
    std::uint32_t tasks = 0;  // The stage's tasks on this agent.
    friend auto operator<=>(const Suitability&, const Suitability&) = default;
  };
  // None: the agent cannot run it, or a rule forbids it.
  std::optional<Suitability> suitability_of(const AgentId&);

  // Returns why an agent that was added without an obstacle does not get the next task. If it is a
  // rule, `rule` is its index.
  Obstacle obstacle_of(const AgentId&, std::size_t* rule = nullptr);
  // Returns what the rules say about the agents if they forbid all: the most frequent reason, and
  // its number of agents. Empty if some agent is allowed.
  std::string why_forbidden();
  // True if tasks of other stages may find the same agents.
  bool can_be_shared() const { return !is_service_ && rules_.empty() && !filters_.executors(); }
  // True if those of this stage do, and no rule of another job concerns them.
  bool suits_alike(const JobSpec& job, std::size_t stage) const;

 private:
  struct Seat {
    const AgentRecord* agent = nullptr;
    AgentRoom* room = nullptr;
    PlacementRules::Class its_class = 0;
    std::uint32_t capacity = 0;  // The number of the stage's tasks for which it is large enough.
    std::uint32_t own = 0;       // Tasks of the stage.
    std::uint32_t others = 0;    // Tasks of other versions of the service.
    bool is_common = true;       // False: see `prefer`.
  };
  // The order of agents for which the rules say the same. The lowest rank is the best.
  struct Rank {
    std::uint32_t spread = 0;
    bool is_common = true;
    std::uint32_t others = 0;
    GpuCost gpus{};
    Scalar used{};  // Minus the free cpus.
    std::uint32_t own = 0;
    std::uint32_t seat = 0;
    friend auto operator<=>(const Rank&, const Rank&) = default;
  };
  struct Place {
    std::uint32_t crowded = 0;
    std::uint64_t missing = 0;
    Rank rank{};
    friend auto operator<=>(const Place&, const Place&) = default;
  };
  template <class T>
  using LowestFirst = std::priority_queue<T, std::vector<T>, std::greater<>>;
  // Ranks and places may be outdated, but only got worse since, unless the rules say otherwise. An
  // agent that suits the stage better after another task took GPUs is in the queue again.
  struct Ranking {
    std::vector<LowestFirst<Rank>> agents;      // The agents of each class.
    LowestFirst<Place> best;                    // The best agent of each class.
    std::optional<std::uint64_t> improvements;  // Those of the rules that `best` includes.
  };
  using RankOf = std::optional<Rank> (StageAgents::*)(std::uint32_t seat) const;

  Seat* find(const AgentId&);
  void rank_all();
  void rank_again(const Seat&);
  std::optional<Rank> rank_now(std::uint32_t seat) const;
  std::optional<Rank> rank_if_free(std::uint32_t seat) const;
  const Rank* top_of(Ranking&, PlacementRules::Class, RankOf);
  std::optional<Place> place_of(Ranking&, PlacementRules::Class, RankOf);
  std::optional<Place> best_of(Ranking&, RankOf);
  std::optional<Place> best_now();
  bool compare_values();

  const JobSpec& job_;
  const std::size_t number_;
  const StageSpec& stage_;
  const bool is_service_;
  Filters filters_;
  PlacementRules rules_;
  std::vector<Seat> seats_;  // Ordered by the agents' ids.
  bool is_ranked_ = false;
  bool is_compared_ = false;  // No task was added since `compare_values`.
  Ranking offered_;
  Ranking troubled_;  // Agents with a problem.
  Ranking possible_;  // All agents, as if only tasks of this stage ran there.
};

}  // namespace cluster::jobs
