// Collects the usage history of agents.
#pragma once

#include "api/wire/agent_history_messages.hpp"
#include "api/wire/resource_messages.hpp"
#include "client/call.hpp"
#include "client/tasks/agent_poll.hpp"

namespace cluster::calls {

// Asks all at once. Each response in the result is a `wire::UsageHistoryRows`.
Op<AgentPoll> poll_usage_history(Call, wire::AgentRows, wire::GetUsageHistory);

}  // namespace cluster::calls
