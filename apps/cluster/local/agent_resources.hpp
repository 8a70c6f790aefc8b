// Divides this machine among the agents of a local cluster.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

namespace cluster::app {

// The options of `up` for its agents.
struct AgentShares {
  std::optional<std::uint32_t> agents{};
  double cpus = 0;  // Each agent offers this many. 0: an equal share of the machine.
  double mem = 0;

  // Without any option, one agent has the whole machine. Sizes without a count apply to three.
  std::uint32_t count() const;
  // Returns what agent `number` offers, with a share of the disk of `directory` and its own ports.
  std::string resources_of(std::uint32_t number, const std::string& directory,
                           std::uint64_t first_port) const;
};

}  // namespace cluster::app
