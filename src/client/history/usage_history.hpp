// Collects the usage history of agents.
#pragma once

#include "client/call.hpp"
#include "client/tasks/agent_poll.hpp"
#include "wire/agent_history_messages.hpp"
#include "wire/resource_messages.hpp"

namespace cluster::calls {

// Asks all at once. Each response in the result is a `wire::UsageHistoryRows`.
Op<AgentPoll> poll_usage_history(Call, wire::AgentRows, wire::GetUsageHistory);

}  // namespace cluster::calls
