// Opens published ports on this machine. HAProxy holds those of TCP and a relay those of UDP, and
// the kernel takes a shortcut where it can. HAProxy and the rules outlive this object.
//
// Blocks, so use it on a background thread.
#pragma once

#include <memory>
#include <set>
#include <string>
#include <vector>

#include "agentlib/network/proxy/flow.hpp"
#include "agentlib/network/proxy/haproxy.hpp"
#include "agentlib/network/proxy/haproxy_plan.hpp"
#include "agentlib/network/proxy/published/udp_relay.hpp"
#include "agentlib/network/proxy/routes.hpp"
#include "cluster/logger.hpp"

namespace cluster::proxy {

class PortForwarder {
 public:
  // It takes over a HAProxy that runs in `directory`. `table` is the name for its nftables table.
  // It never opens `ingress_ports`, even while they are free.
  PortForwarder(const std::string& directory, std::string table,
                std::vector<PublishedPort> ingress_ports, Logger);

  // Opens these ports, closes all others, and repairs what is missing. Returns for each route why
  // it is not open, or an empty text. A port for an address of another machine is skipped.
  std::vector<std::string> apply(const std::vector<PublishedRoute>&);
  bool is_stale(const Flow&) const;

 private:
  std::string open_tcp(const PublishedRoute&, const std::vector<std::string>& addresses,
                       std::vector<Listener>&) const;
  std::string open_udp(const PublishedRoute&);
  void close_others(const std::vector<PublishedRoute>&);
  Result<void> tell_haproxy(const std::vector<Listener>&);
  void tell_kernel();

  const std::string directory_;
  const std::string table_;
  const std::vector<PublishedPort> ingress_ports_;
  const Logger logger_;
  const bool is_root_;
  Haproxy haproxy_;
  HaproxyPlan plan_;
  std::set<std::string> listening_;  // "0.0.0.0:3000": HAProxy listens there.
  std::unique_ptr<UdpRelay> relay_;
  std::vector<PublishedRoute> open_;
  std::vector<PublishedRoute> closed_;  // These were closed last, and may still have flows.
  std::string rules_;
  bool has_warned_ = false;
};

}  // namespace cluster::proxy
