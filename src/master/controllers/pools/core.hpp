// The controller of node pools, for one term of a leader (ADR 0045). Pure.
//
// A step may take a second, so it reads a copy of the state, on any thread. Its commands must be
// applied or refused before the state is copied for the next step.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "base/random.hpp"
#include "cluster/metrics.hpp"
#include "master/controllers/pools/fleet.hpp"
#include "master/live_view.hpp"
#include "master/state/cluster_state.hpp"

namespace cluster::pools {

bool is_pool_document(const std::string& name);
bool has_pool_documents(const ClusterState&);  // False: no step is needed.

class PoolCore {
 public:
  // `log` is the id of the masters' log, which changes when they are restored or copied.
  PoolCore(ClusterUid log, Time now, std::uint64_t seed);

  PoolEffects step(const ClusterState&, const master::LiveView&, Time now, const TaskHistory& = {});
  // Call it once for each call that a step has returned.
  void on_result(const ProviderCall&, Result<ProviderOutput>, Time now);

  Metrics metrics() const;

 private:
  void load(const ClusterState&, Time now);
  void update_status(const Step&, Pool&) const;
  bool is_informed(const Step&) const;

  const std::string log_;
  const Time begun_;
  Random random_;
  std::map<std::string, Pool> pools_;
  std::uint64_t calls_ = 0;
  std::uint64_t failed_calls_ = 0;
};

}  // namespace cluster::pools
