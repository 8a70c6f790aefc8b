// Changes the priorities, labels and addresses of a simulated log's members, and checks afterwards
// that they took effect everywhere.
#pragma once

#include <cstdint>
#include <string>

#include "sim/log_cluster.hpp"

namespace cluster::sim {

class ProfilePlan {
 public:
  explicit ProfilePlan(LogCluster& cluster) : cluster_(cluster) {}

  void change();
  // Ends the priorities of 0: with other faults, such a member may be the only one that can lead.
  void heal();
  // Gives one voter the highest priority and waits. Returns what is still wrong then, if anything.
  std::string demand_effect();

 private:
  void set_priority(LogMember&, std::uint32_t);
  void move_members();
  std::string disagreement();

  LogCluster& cluster_;
  std::uint64_t changes_ = 0;
};

}  // namespace cluster::sim
