// The resources that a co-location group needs on its agent. Its services run together, and the
// tasks of its batches can take turns.
#pragma once

#include <cstddef>
#include <cstdint>

#include "api/model/job.hpp"
#include "cluster/resources.hpp"

namespace cluster {

// Returns how many of a stage's `tasks` have to run at the same time.
std::uint32_t simultaneous_tasks(const JobSpec&, std::size_t stage, std::uint32_t tasks);

class GroupSize {
 public:
  void add(const JobSpec&, std::size_t stage, std::uint32_t tasks);
  Resources total(const Resources& at_least = {}) const;

 private:
  Resources services_;
  Resources largest_batch_;
};

}  // namespace cluster
