// Decides whether this replica can be used, and says why not.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "replog/driver/core_runner.hpp"

namespace cluster::replog {

class Applier;

class ReplicaHealth {
 public:
  explicit ReplicaHealth(const CoreRunner& runner) : runner_(runner) {}

  // The applier is null without a state. Returns true if `health()` has changed.
  bool update(const Applier*);
  const Health& health() const { return health_; }

  // Returns whether the state machine has applied nearly all that is chosen here.
  bool has_state(const Applier*) const;
  // True from the start or a restore until a `ReplicatedState` has caught up. A slow `apply` alone
  // does not count: under load it is slow everywhere, and leaders would change for nothing.
  bool is_state_behind(const Applier*) const;

 private:
  enum class Condition : std::uint8_t {
    ready,
    failed,
    forming,
    removed,
    leaderless,
    settling,
    restoring,
    stateless,
    lagging,
    stalled,
    damaged
  };

  Condition condition(const Applier*) const;
  std::string reason(Condition) const;

  const CoreRunner& runner_;
  std::optional<Condition> condition_;  // The condition that `health_` describes.
  Health health_;
  std::string copy_note_;  // Ends the reason of `health_`.
};

}  // namespace cluster::replog
