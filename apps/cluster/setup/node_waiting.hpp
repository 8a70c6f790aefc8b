// Waits until a node that has just been started serves.
#pragma once

#include <functional>

#include "cluster/client.hpp"

namespace cluster::app {

struct NodeWait {
  Duration timeout{};
  bool uses_unit = false;
  // Runs once if the node has heard of no voters for some seconds. An error ends the wait.
  std::function<Result<void>()> check_contact{};
  bool has_failed = false;  // The node has given up, and does not just wait for others.

  Result<void> until_serving(const Client&);
};

}  // namespace cluster::app
