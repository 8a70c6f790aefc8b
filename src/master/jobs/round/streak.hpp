// Consecutive tasks of a large array go to the same agent. Their launches, reports and ends then
// share packets and system calls. Streaks get shorter towards the end of the array, so its tasks
// are still spread evenly. Pure.
#pragma once

#include <cstddef>
#include <cstdint>

#include "cluster/allocator.hpp"
#include "master/jobs/fit/stage_agents.hpp"
#include "master/jobs/instances.hpp"

namespace cluster::jobs {

// Returns how many of the stage's next tasks one of so many agents may get in a row; at least 1.
std::uint32_t streak_length(const JobSpec&, std::size_t stage, const StageProgress&,
                            std::size_t agents, const Allocator&);

// It is valid during one round.
class Streak {
 public:
  // The first of the tasks goes to the chosen agent without a call of `next`.
  Streak(const StageAgents::Choice& choice, std::uint32_t length)
      : choice_(choice), left_(length - 1) {}

  // Returns the agent for the next task, or null if the streak has ended.
  const AgentRecord* next(const StageSpec&);

 private:
  StageAgents::Choice choice_;
  std::uint32_t left_ = 0;
};

}  // namespace cluster::jobs
