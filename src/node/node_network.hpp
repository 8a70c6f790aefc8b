// A node uses the feature "network" through this interface: the task network and the proxy of its
// agent, and its ingress. Methods may block, unless they are for the node thread.
#pragma once

#include <vector>

#include "cluster/node.hpp"
#include "runtime/host.hpp"

namespace cluster::node {

class NodeNetwork {
 public:
  NodeNetwork() = default;
  NodeNetwork(const NodeNetwork&) = delete;
  NodeNetwork& operator=(const NodeNetwork&) = delete;
  virtual ~NodeNetwork() = default;

  virtual Result<void> before_agent(const AgentOptions&) = 0;
  virtual void after_agent(Agent&, const AgentOptions&) = 0;
  virtual Result<void> start_ingress(Node&) = 0;  // Does nothing unless the options have one.
  virtual void stop_ingress() = 0;
  // Unless the agent's tasks have ended, they keep reaching services.
  virtual void close(bool has_ended_tasks) = 0;

  // These are for the node thread.
  virtual void start_proxy(runtime::Host& inner, const Agent&, const AgentOptions&) = 0;
  virtual void set_masters(const std::vector<Endpoint>&) = 0;
  virtual void set_home(const Endpoint&) = 0;
  virtual void describe(NodeStatus::AgentPart&) const = 0;
};

}  // namespace cluster::node
