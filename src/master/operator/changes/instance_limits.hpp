// The limits and delays with which the leader answers GetInstances.
#pragma once

#include <chrono>
#include <cstddef>

#include "cluster/types.hpp"

namespace cluster::operators {

struct InstanceLimits {
  std::size_t waiting_max = 10'000;  // Requests that wait; more are refused.
  Duration wait_max = std::chrono::seconds(60);
  Duration settle_max = std::chrono::seconds(2);
  // All living agents are back after this time: they give up a master that has been silent for five
  // seconds, and find the next one in up to two.
  Duration return_max = std::chrono::seconds(8);
  // Changes are collected for this long, so that a busy service causes few answers.
  Duration pause = std::chrono::milliseconds(50);

  // The rest is for `DiscoveryWaits`.
  std::size_t polls_max = 60'000;        // An agent has up to three; more are refused.
  std::ptrdiff_t turn_cost_max = 2'000;  // In listed rows.
  // An agent follows a project for this long after its last task there, which may not have ended
  // yet, or soon have a successor.
  Duration linger = std::chrono::minutes(5);
};

}  // namespace cluster::operators
