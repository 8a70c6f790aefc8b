// Narrows the links between a simulated log's members, and checks that the log still makes
// progress.
#pragma once

#include <functional>
#include <string>

#include "sim/log_cluster.hpp"

namespace cluster::sim {

class LinkPlan {
 public:
  // Retries an append through a member until it succeeds or the time is over; returns the last
  // error.
  using Append = std::function<std::string(LogMember&, Time limit)>;

  explicit LinkPlan(LogCluster& cluster) : cluster_(cluster) {}

  // Gives what the member sends, or what it receives, less bandwidth than its load may need.
  void narrow(LogMember&);
  // Narrows all links of a cluster without faults, each direction differently, and appends a value
  // that needs longer than an election timeout. The leader may crash meanwhile. Every member must
  // be able to append afterwards. Returns what is wrong, if anything.
  std::string demand_progress(const Append&);

 private:
  LogCluster& cluster_;
};

}  // namespace cluster::sim
