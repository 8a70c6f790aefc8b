// Watches this master's disk. While this master leads, it also records as events what all masters
// say about theirs. Node thread only.
#pragma once

#include <map>
#include <string>

#include "cluster/log.hpp"
#include "master/driver.hpp"
#include "master/operator/peer_watch.hpp"
#include "runtime/disk_health.hpp"

namespace cluster::operators {

class MasterDisks {
 public:
  MasterDisks(runtime::Host&, const Log&, master::MasterDriver&, const PeerWatch&);

  // Says that this master's disk hangs or has failed; empty if it works.
  std::string problem() const { return health_.fault() ? health_.fault()->message : ""; }

 private:
  void record_changes();

  const NodeId self_;
  master::MasterDriver& master_;
  const PeerWatch& peers_;
  std::map<NodeId, std::string> known_;  // The problems as of the last tick.
  runtime::DiskHealth health_;
};

}  // namespace cluster::operators
