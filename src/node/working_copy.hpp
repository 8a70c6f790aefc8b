// The parts of a node that only works: a port for calls, and a client of the members' registry.
// Node thread only, except for `open`.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "cluster/node.hpp"
#include "node/node_identity.hpp"
#include "runtime/host.hpp"
#include "runtime/transport.hpp"

namespace cluster::registry {
class RemoteRegistry;
}

namespace cluster::node {

class WorkingCopy {
 public:
  // `host` delivers the results of the registry. The identity must outlive the result.
  static Result<std::unique_ptr<WorkingCopy>> open(runtime::Host&, const NodeOptions&,
                                                   const NodeIdentity&);
  WorkingCopy(runtime::Host&, const NodeIdentity&, runtime::ListenerId, Endpoint advertised);
  WorkingCopy(const WorkingCopy&) = delete;
  WorkingCopy& operator=(const WorkingCopy&) = delete;
  ~WorkingCopy();

  const std::shared_ptr<registry::RemoteRegistry>& registry() const { return registry_; }
  runtime::ListenerId listener() const { return listener_; }
  const Endpoint& endpoint() const { return endpoint_; }  // Other copies reach it here.
  const std::vector<Endpoint>& masters() const { return masters_; }
  const std::string& problem() const { return problem_; }  // Empty while it serves.

 private:
  void follow_masters();
  void probe();

  runtime::Host& host_;
  const NodeIdentity& identity_;
  const runtime::ListenerId listener_;
  const Endpoint endpoint_;
  const std::uint64_t seed_ = host_.random_seed();
  std::vector<Endpoint> masters_;
  std::shared_ptr<registry::RemoteRegistry> registry_;
  std::string problem_ = "no member has answered yet";
  bool is_probing_ = false;
  std::unique_ptr<runtime::Alarm> alarm_;
  runtime::Lifeline lifeline_;
};

}  // namespace cluster::node
