// The chain of filters that says whether a task of a stage fits on an agent, and else why not.
// Placing, `why`, `plan`, the capacity check of deployments, node pools, moves and restores all ask
// it. Rules between tasks need counts, so stage_agents.hpp adds them. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "api/rules/placement_rules.hpp"
#include "base/task/task_needs.hpp"

namespace cluster::jobs {

class Ledger;
struct Hold;

// Why an agent gets no task. Each has one filter, and they are asked in this order.
enum class Obstacle : std::uint8_t {
  none,
  away,            // It is not registered.
  out_of_service,  // It is deactivated, draining or drained.
  reserved,        // Too much of it is reserved for other roles, or too little for this one.
  size,            // It would be too small even if nothing else ran there.
  feature,         // It does not support a setting of the task.
  spot,            // It is a spot machine, and the task has a volume.
  executor,        // The task's executor does not run there.
  rule,            // A placement rule forbids it.
  unusable,        // It is not connected, or has a problem that blocks launches.
  room,            // Too little is free there at present.
  held,            // The ledger holds it for somebody else.
};

class Obstacles {
 public:
  constexpr Obstacles() = default;
  constexpr Obstacles(std::initializer_list<Obstacle> all) {
    for (const Obstacle one : all) bits_ |= bit_of(one);
  }
  constexpr bool contains(Obstacle one) const { return (bits_ & bit_of(one)) != 0; }

 private:
  static constexpr unsigned bit_of(Obstacle one) { return 1U << std::to_underlying(one); }
  unsigned bits_ = 0;
};

// Ignoring these asks whether the task would fit if the agent were in service.
inline constexpr Obstacles of_standing{Obstacle::away, Obstacle::out_of_service};

// The caller knows this of an agent. A filter whose input is null lets the agent pass.
struct Candidate {
  const AgentRecord& agent;
  const std::vector<AgentFeature>* features = nullptr;
  const Resources* free = nullptr;       // The task may use this much at present.
  const std::string* problem = nullptr;  // It gets no tasks. An empty text: it is not connected.
};

struct Verdict {
  Obstacle obstacle = Obstacle::none;
  std::string why{};           // For people: "it is drained". Empty for `size` and `room`.
  const Hold* hold = nullptr;  // For `held`; valid until the ledger changes.

  bool fits() const { return obstacle == Obstacle::none; }
};

// The agents where a stage's executors run, and the executors. None: the stage needs none.
using Executors = std::optional<std::map<AgentId, TaskId>>;

// True if a task of the stage fits, with a port for each that it needs.
bool has_room_for(const StageSpec&, const Resources& free);
// Returns how many tasks of the stage fit into these resources.
std::uint32_t capacity_for(const StageSpec&, const Resources&);

class Filters {
 public:
  // `job` must outlive this object.
  Filters(const JobSpec& job, std::size_t stage, Executors executors = {})
      : job_(job), number_(stage), stage_(job.stages[stage]), executors_(std::move(executors)) {}

  // Makes the ledger an input. It and the job's record must outlive this object.
  void respect(const Ledger&, const JobRecord&, WallTime now);
  // For a job that stands in for others: their agent needs these features.
  void set_needs(std::vector<std::string> needs) { needs_ = std::move(needs); }

  // Returns the first obstacle that is not ignored.
  Verdict judge(const Candidate&, Obstacles ignored = {}) const;

  const Executors& executors() const { return executors_; }
  const std::vector<std::string>& needs() const;

 private:
  // A filter returns true if it rejects the candidate, and may then say why.
  using Filter = bool (Filters::*)(const Candidate&, Verdict&) const;
  bool is_away(const Candidate&, Verdict&) const;
  bool is_out_of_service(const Candidate&, Verdict&) const;
  bool is_reserved(const Candidate&, Verdict&) const;
  bool is_too_small(const Candidate&, Verdict&) const;
  bool lacks_feature(const Candidate&, Verdict&) const;
  bool may_be_reclaimed(const Candidate&, Verdict&) const;
  bool lacks_executor(const Candidate&, Verdict&) const;
  bool breaks_rule(const Candidate&, Verdict&) const;
  bool is_unusable(const Candidate&, Verdict&) const;
  bool lacks_room(const Candidate&, Verdict&) const;
  bool is_held(const Candidate&, Verdict&) const;
  bool has_room_now(const Candidate&) const;

  const JobSpec& job_;
  const std::size_t number_;
  const StageSpec& stage_;
  const Executors executors_;
  const Ledger* ledger_ = nullptr;
  const JobRecord* record_ = nullptr;
  WallTime now_{};
  // These two are computed when they are first needed.
  mutable std::optional<std::vector<std::string>> needs_;
  mutable std::optional<PlacementRules> rules_;
};

}  // namespace cluster::jobs
