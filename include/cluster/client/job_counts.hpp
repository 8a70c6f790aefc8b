// Counts the tasks of a job or of a stage.
#pragma once

#include <cstdint>

#include "cluster/fields.hpp"

namespace cluster {

struct JobCount {
  std::uint64_t total = 0;
  std::uint64_t waiting = 0;
  std::uint64_t launched = 0;
  std::uint64_t succeeded = 0;
  std::uint64_t failed = 0;
  std::uint64_t launches = 0;  // The attempts of all its tasks.
  std::uint64_t failures = 0;
  std::uint64_t losses = 0;
  CLUSTER_FIELDS(total, waiting, launched, succeeded, failed, launches, failures, losses)
  friend bool operator==(const JobCount&, const JobCount&) = default;
};

}  // namespace cluster
