// Says whether an agent can send and receive volumes.
#pragma once

#include <algorithm>
#include <ranges>
#include <string>
#include <vector>

#include "cluster/client/agent_parts.hpp"

namespace cluster {

// Only an agent that lacks it reports it.
inline constexpr const char* feature_volume_copies = "volumes.copy";

// Returns an empty text if it can.
inline std::string why_no_volume_copies(const std::vector<AgentFeature>& features) {
  const auto found = std::ranges::find(features, feature_volume_copies, &AgentFeature::name);
  return found == features.end() ? std::string() : found->missing;
}

}  // namespace cluster
