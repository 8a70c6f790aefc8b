// Finds instances that do not answer, long before the masters consider their agent lost. Pure.
//
// A connection that stays unanswered for a round makes its backend a suspect. A probe decides,
// because the fault may be the client's. An unresponsive backend is probed until it answers.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>

#include "agentlib/network/proxy/routes.hpp"

namespace cluster::proxy {

class OutlierDetector {
 public:
  struct Round {
    std::map<std::uint32_t, Target> unanswered{};  // The backends of TCP flows, by the flows' ids.
    std::set<Target> failed_probes{};              // A refused connection is no failure.
  };

  // Returns the backends to probe until the next round. It forgets those that are no instances.
  std::set<Target> on_round(const Round&, const std::function<bool(const Target&)>& is_instance);
  const std::set<Target>& unresponsive() const { return unresponsive_; }

 private:
  std::map<std::uint32_t, int> sightings_;  // By the flow's id.
  std::set<Target> unresponsive_;
};

}  // namespace cluster::proxy
