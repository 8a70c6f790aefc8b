// The masters and agents of a simulated cluster for users, with their faults.
#pragma once

#include <deque>
#include <optional>
#include <string>

#include "cluster/testing.hpp"
#include "sim/coverage.hpp"
#include "sim/tasks/cluster.hpp"
#include "sim/tasks/faults.hpp"
#include "sim/testing/trace.hpp"

namespace cluster::testing {

class TaskMachines {
 public:
  // `nodes` are the processes of the user's nodes. They can be cut off from masters and agents.
  TaskMachines(sim::World&, sim::Network&, Trace&, const Options&,
               std::vector<sim::ProcessId> nodes, const Faults&);

  // Call it after each event. Returns what is wrong with the cluster itself, if anything is.
  const std::optional<std::string>& on_step();
  void end_faults() { faults_.end(); }
  void crash_all() { cluster_.crash_all(); }
  sim::TaskCluster& cluster() { return cluster_; }

 private:
  Logger make_logger(const std::string& name);

  const Options& options_;
  Trace& trace_;
  std::deque<NodeSink> sinks_;
  sim::Coverage coverage_;
  sim::TaskCluster cluster_;
  sim::TaskFaults faults_;
};

}  // namespace cluster::testing
