// Runs the controller of node pools (master/controllers/pools/core.hpp) while this master leads.
// Its steps and the providers' calls have threads of their own, which exist only if there is a
// pool.
//
// Node thread only. The destructor waits for these threads; a change of the leader does not.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/files/workers.hpp"
#include "cluster/machine_provider.hpp"
#include "master/driver.hpp"
#include "master/replica/driver.hpp"
#include "runtime/host.hpp"

namespace cluster::node {

class PoolManager {
 public:
  // The references must outlive this object.
  struct Parts {
    runtime::Host& host;
    registry::RegistryDriver& registry;
    master::MasterDriver& master;
    ClusterUid log;
    std::function<std::shared_ptr<MachineProvider>(const std::string&)> providers;
  };
  explicit PoolManager(Parts);
  ~PoolManager();

  void lead(bool is_leading);
  void on_applied(const std::vector<ClusterEvent>&);
  Metrics metrics() const;

 private:
  class Term;

  const Parts parts_;
  agentlib::Workers workers_;
  std::unique_ptr<Term> term_;
};

}  // namespace cluster::node
