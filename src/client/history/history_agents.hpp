// Decides which agents a query for usage or logs asks.
#pragma once

#include <algorithm>
#include <chrono>
#include <ranges>
#include <string>

#include "api/wire/agent_history_messages.hpp"
#include "api/wire/resource_messages.hpp"

namespace cluster::calls {

inline constexpr Duration history_timeout = std::chrono::seconds(3);

// Returns why the agent is not asked, or "". An older agent would close the connection. One that
// has only just lost its master is asked, because it may well respond.
inline std::string why_without_history(const wire::AgentRow& agent) {
  if (agent.record.state == AgentRecord::State::gone) return "it was removed";
  if (agent.record.state == AgentRecord::State::unreachable) return "it is unreachable";
  const bool is_new = std::ranges::any_of(agent.features, [](const AgentFeature& feature) {
    return feature.name == wire::feature_history;
  });
  if (is_new || !agent.connected) return "";
  return "its version has no usage history or log search; upgrade it";
}

}  // namespace cluster::calls
