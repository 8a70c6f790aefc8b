// Finds the agent that has the log of a task, which a drain may have moved.
#pragma once

#include "api/admin/agent_target.hpp"
#include "api/wire/task_messages.hpp"

namespace cluster::calls {

inline admin::AgentTarget log_agent_of(const wire::TaskRow& row) {
  if (!row.holder || row.holder == row.agent) return {row.agent, row.agent_endpoint};
  const auto address = parse_endpoint(row.holder_address);
  return {row.holder, address ? *address : Endpoint()};
}

}  // namespace cluster::calls
