// An agent tells the leader how much its tasks use. Nothing of this is stored.
#pragma once

#include "cluster/fields.hpp"
#include "cluster/resources.hpp"

namespace cluster::wire {

// Has `cpus` and `mem`. Sent after each registration, and when it has changed noticeably.
struct LoadReport {
  Resources measured{};  // All tasks together use this.
  Resources reserved{};  // This and the next field are those of `IdleEstimate`.
  Resources idle{};
  CLUSTER_FIELDS(measured, reserved, idle)
  friend bool operator==(const LoadReport&, const LoadReport&) = default;
};

}  // namespace cluster::wire
