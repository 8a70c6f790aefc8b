// The arithmetic of replacing instances: how many to start and to stop next.
#pragma once

#include <cstdint>

#include "api/model/service.hpp"

namespace cluster::services {

// The instances that serve a service's clients, whatever their versions. Each wanted instance
// either stays, or others replace it: it has another version, or must leave its machine.
struct RolloutCounts {
  std::uint32_t wanted = 0;   // The number of instances that the service should have.
  std::uint32_t missing = 0;  // Instances that should be there and were not started yet.
  std::uint32_t staying_ready = 0;
  std::uint32_t leaving = 0;
  std::uint32_t leaving_ready = 0;
  std::uint32_t running = 0;   // All that use resources, also those that are being stopped.
  std::uint32_t old = 0;       // Those of versions that keep no instance.
  std::uint32_t old_away = 0;  // Those of them whose agents cannot be reached.

  friend bool operator==(const RolloutCounts&, const RolloutCounts&) = default;
};

struct RolloutStep {
  std::uint32_t start = 0;  // The number of missing instances to start.
  // Leaving instances. Those that are not ready come first, and at most `stop_ready_max` are
  // ready.
  std::uint32_t stop = 0;
  std::uint32_t stop_ready_max = 0;

  friend bool operator==(const RolloutStep&, const RolloutStep&) = default;
};

// Returns the next step. The number of ready instances never falls below `healthy_min` percent of
// the wanted ones because of it, and at most `extra_max` percent run in addition to the wanted
// ones; at least one may if nothing could change otherwise.
RolloutStep next_step(const RolloutCounts&, const DeploymentSettings&);

// The same for instances that write to persistent volumes of their own: all of another version, and
// each that is replaced, have ended before others start. Within a version, one more than
// `healthy_min` allows may be missing, because otherwise none could be replaced.
RolloutStep next_step_alone(const RolloutCounts&, const DeploymentSettings&);

// Returns the smallest number of ready instances that the settings allow.
std::uint32_t ready_min(const DeploymentSettings&, std::uint32_t wanted);

// Returns how many of `wanted` instances may be new in this batch.
std::uint32_t limit_of_batch(const DeploymentSettings&, std::uint32_t batch, std::uint32_t wanted);
// The index of the last batch, after which only the new version has instances.
std::uint32_t last_batch(const DeploymentSettings&);

}  // namespace cluster::services
