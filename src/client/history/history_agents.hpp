// Decides which agents a query for usage or logs asks.
#pragma once

#include <chrono>
#include <string>

#include "api/wire/agent_history_messages.hpp"
#include "api/wire/resource_messages.hpp"

namespace cluster::calls {

inline constexpr Duration history_timeout = std::chrono::seconds(3);

// Returns why the agent is not asked, or "". One that has only just lost its master is asked,
// because it may well respond.
inline std::string why_without_history(const wire::AgentRow& agent) {
  if (agent.record.state == AgentRecord::State::gone) return "it was removed";
  if (agent.record.state == AgentRecord::State::unreachable) return "it is unreachable";
  return "";
}

}  // namespace cluster::calls
