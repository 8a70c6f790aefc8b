// The operators of a simulated cluster with services, and what they check (service_run.cpp).
#pragma once

#include <vector>

#include "sim/tasks/cluster.hpp"
#include "sim/workload.hpp"

namespace cluster::sim {

class ServiceWorkload : public Workload {
 public:
  // Says how a task behaves that an agent is about to start.
  virtual TaskPlan plan(const TaskKey&, const Bytes& spec) = 0;
  // A master has applied an entry.
  virtual void on_entry(Position, const std::vector<ClusterEvent>&, const ClusterState&) = 0;
  // After `stop`: from now on, operators remove all services.
  virtual void remove() = 0;
  bool is_settled() final { return check().empty(); }
};

}  // namespace cluster::sim
