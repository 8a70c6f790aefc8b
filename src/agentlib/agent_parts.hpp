// Gives the gateway, which serves Mesos' agent API in the same process, access to parts of an
// `Agent`. Node thread only.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "agentlib/access/task_commands.hpp"
#include "agentlib/agent_modules.hpp"
#include "agentlib/executor/executor_link.hpp"
#include "api/model/access.hpp"
#include "cluster/agent.hpp"
#include "cluster/client/agent_parts.hpp"

namespace cluster {

namespace agentlib {
class AccessGate;
class AgentCore;
}  // namespace agentlib

// Everything is valid until the agent is destroyed.
struct AgentParts {
  // Works like `Agent::start`, on any thread, but the agent has only these modules. If the
  // directory belongs to `retired`, the agent takes a new id, kills its tasks and keeps its
  // volumes.
  static Result<Agent> start(Runtime&, AgentOptions, const agentlib::AgentModules&,
                             const AgentId& retired = {});

  static RuntimeHost& host(const Agent&);
  static const std::string& directory(const Agent&);  // Absolute; contains the sandboxes.
  // The masters that the agent knows. The observer hears of each change.
  static std::vector<Endpoint> masters(const Agent&);
  static void on_masters(Agent&, std::function<void(const std::vector<Endpoint>&)> observer);
  // The observer hears through which master the agent has registered, now and each later time.
  static void on_home(Agent&, std::function<void(const Endpoint&)> observer);
  // Any thread may call the result with all problems of the task network, while the runtime exists.
  static std::function<void(const std::vector<AgentProblem>&)> network_observer(Agent&);
  static agentlib::ExecutorPort& executors(Agent&);
  static agentlib::TaskCommands& commands(Agent&);
  // Has the tasks, and what the agent reports about itself. It changes with each input: do not keep
  // pointers into it.
  static const agentlib::AgentCore& core(const Agent&);
  static agentlib::AccessGate& gate(Agent&);
  // Audits that the caller was admitted to do this, with the right `exec`. `task` may be empty.
  static void report(Agent&, const Caller&, const TaskKey& task,
                     const std::vector<std::string>& words);
  // Handles a request for an agent like one that a master has sent.
  static void ask(Agent&, const wire::AdminBody&, std::function<void(wire::AdminBody)> on_answer);
};

namespace agentlib {
using cluster::AgentParts;
}

}  // namespace cluster
