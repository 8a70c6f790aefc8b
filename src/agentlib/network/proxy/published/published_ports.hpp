// Keeps the published ports of a cluster open on this machine.
//
// Several agents of the cluster may share the machine. The one that holds a lock file forwards the
// ports and reports their state to the others. When it ends, another one takes over its HAProxy,
// whose directory the lock file names. Blocks, so use it on a background thread.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "agentlib/network/proxy/flow.hpp"
#include "agentlib/network/proxy/published/port_forwarder.hpp"
#include "agentlib/network/proxy/routes.hpp"
#include "base/files/owned_file.hpp"
#include "cluster/logger.hpp"

namespace cluster::proxy {

class PublishedPorts {
 public:
  PublishedPorts(std::string agent_directory, std::vector<PublishedPort> ingress_ports, Logger);

  // Call it after each change and about once a second. Tasks and `cluster why` learn of the ports
  // that cannot be opened. Returns true if flows may have become stale.
  bool apply(const std::string& cluster, std::vector<PublishedRoute>);
  bool is_stale(const Flow& flow) const { return forwarder_ && forwarder_->is_stale(flow); }

 private:
  using States = std::map<std::string, std::string>;  // Problems, or "", by the job and the port.

  bool take_over();
  States forward();
  States states_of_holder(bool waits) const;
  void report(const States&);

  const std::string agent_directory_;
  const std::string own_directory_;
  const std::vector<PublishedPort> ingress_ports_;
  const Logger logger_;
  std::string cluster_;  // Empty: it has never published a port.
  std::vector<PublishedRoute> routes_;
  States states_;
  agentlib::OwnedFile lock_;
  std::string directory_;                     // `forwarder_` works there.
  std::unique_ptr<PortForwarder> forwarder_;  // Null: another agent holds the lock.
};

// Closes the ports that an agent has opened. Other agents on the machine open them again.
void remove_published_ports(const std::string& agent_directory);

}  // namespace cluster::proxy
