// Describes the agent of a node to the parts that work on that node and want its cpus.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "cluster/types.hpp"

namespace cluster::work {

struct OwnAgent {
  AgentId id;
  std::uint32_t cpus = 0;  // Whole ones that are not reserved for a role.
  int process = 0;         // The id of this process.
  std::string token{};     // Identifies the node to the masters. Empty: its certificate does.
  std::string refusal{};   // Says why it can never lend cpus; usually empty.
  // Only the node thread may call these two. They also work after the node has closed.
  std::function<std::vector<Endpoint>()> masters{};
  std::function<bool()> is_registered{};
};

}  // namespace cluster::work
