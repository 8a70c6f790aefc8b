// Sends the probes of a `ProbePlan` on a thread of its own.
#pragma once

#include <functional>
#include <mutex>
#include <stop_token>
#include <thread>
#include <vector>

#include "agentlib/network/proxy/network/probe_plan.hpp"

namespace cluster::proxy {

// Any thread may call the methods, which do not wait for the network.
class NetworkProber {
 public:
  // The prober's thread calls it with all problems, at each change.
  using Observer = std::function<void(const std::vector<AgentProblem>&)>;
  explicit NetworkProber(Observer);

  void set_targets(ProbeTargets);
  ProbeReport report() const;

 private:
  void run(const std::stop_token&);

  const Observer observer_;
  mutable std::mutex mutex_;  // Guards the rest.
  ProbeTargets targets_;
  ProbeReport report_;
  std::jthread thread_;  // It starts with the first peer or problem.
};

}  // namespace cluster::proxy
