// A node uses the feature "ca" through this interface, if the cluster manages its certificates.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "cluster/agent.hpp"
#include "cluster/result.hpp"
#include "cluster/types.hpp"

namespace cluster::node {

class NodeIdentity {
 public:
  NodeIdentity() = default;
  NodeIdentity(const NodeIdentity&) = delete;
  NodeIdentity& operator=(const NodeIdentity&) = delete;
  virtual ~NodeIdentity() = default;

  virtual Endpoint advertised() const = 0;
  virtual std::string moved_to() const = 0;   // See `NodeStatus`.
  virtual AgentId retired_agent() const = 0;  // See `AgentParts::start`.
  virtual std::vector<Endpoint> masters() const = 0;
  virtual std::string problem() const = 0;  // Says why it is not up to date; empty if it is.
  virtual bool only_works() const = 0;      // True for a copy that is no member, but has a space.
  virtual const std::string& space() const = 0;  // The copies that only work use this namespace.
  virtual Result<void> revoke(Duration timeout) = 0;  // It blocks.
  // Blocks while the founders of a cluster from a secret lack their votes.
  virtual Result<void> await_voters(const std::function<Result<bool>()>& has_had_voters) = 0;

  virtual void on_master(const Endpoint& own) = 0;
  virtual Result<void> on_agent(const Agent&) = 0;  // The agent must outlive this object.

  // Logs failed renewals, and reports a revocation once. Call it on the node thread, and then
  // destroy this object there. `absent_members` returns those to which the log has no connection.
  // `recorded` returns the endpoint that the members know for this one, if it is a member.
  virtual void watch(std::function<void(const Error&)> on_revoked,
                     std::function<std::vector<Endpoint>()> absent_members,
                     std::function<Endpoint()> recorded) = 0;
};

}  // namespace cluster::node
