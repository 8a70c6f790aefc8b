// Watches the flows that the kernel has routed to instances: removes those whose instance is gone,
// and finds instances that do not answer.
#pragma once

#include <functional>
#include <map>
#include <set>

#include "agentlib/network/proxy/flow.hpp"
#include "agentlib/network/proxy/outlier_detector.hpp"
#include "agentlib/network/proxy/throttle.hpp"
#include "runtime/net/socket.hpp"

namespace cluster::proxy {

class FlowKeeper {
 public:
  void on_routes_changed() { needs_sweep_ = true; }

  // Call both about once a second. Established TCP connections are never removed.
  void remove_stale(const std::function<bool(const Flow&)>& is_stale, int netfilter = -1);
  const std::set<Target>& find_unresponsive(const RouteTable&);

 private:
  bool needs_sweep_ = false;
  Throttle sweeps_;
  Throttle rounds_;
  OutlierDetector detector_;
  std::map<Target, Result<net::Descriptor>> probes_;
};

}  // namespace cluster::proxy
