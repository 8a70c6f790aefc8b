#include "agentlib/complete_agent.hpp"

#include <utility>

#include "agentlib/agent_parts.hpp"
#include "agentlib/images/module.hpp"
#include "agentlib/network/module.hpp"
#include "agentlib/volumes/module.hpp"
#include "cluster/agent.hpp"

namespace cluster {

agentlib::AgentModules agentlib::all_agent_modules() {
  AgentModules modules;
  add_images(modules);
  add_volumes(modules);
  add_network(modules);
  return modules;
}

Result<Agent> Agent::start(Runtime& runtime, AgentOptions options) {
  return AgentParts::start(runtime, std::move(options), agentlib::all_agent_modules());
}

}  // namespace cluster
