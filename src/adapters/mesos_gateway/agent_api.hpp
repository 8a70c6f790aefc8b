// An agent serves this to Mesos' clients: the executor API, and the endpoints for operators and
// tools (src/adapters/operator_api/agent).
//
// Executors are tasks of this agent. All other callers need rights.
#pragma once

#include <memory>

#include "node/gateway/http_api.hpp"

namespace cluster::gateway {

std::unique_ptr<AgentApi> make_mesos_agent_api();

}  // namespace cluster::gateway
