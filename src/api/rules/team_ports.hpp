// Defines how many ports a team gets if its quota does not limit them.
#pragma once

#include <algorithm>
#include <cstdint>

namespace cluster::operators {

// `total` is the number of ports of one agent, or of all.
constexpr std::uint64_t default_team_ports(std::uint64_t total) {
  constexpr std::uint64_t least = 100;
  return std::max(least, total / 2);
}

}  // namespace cluster::operators
