// Chooses the time that a leader gives to proposals.
//
// Entry times never decrease, so one wrong clock could hold them in the future for years. A leader
// therefore stays close to the time that a majority of the voters has reached.
#pragma once

#include <map>

#include "cluster/types.hpp"
#include "replog/protocol/configuration.hpp"

namespace cluster::replog {

class EntryClock {
 public:
  void on_reading(NodeId member, WallTime its_clock, Time now);
  WallTime time(const Configuration&, NodeId self, WallTime own_clock, Time now) const;

 private:
  struct Reading {
    WallTime clock;
    Time at;
  };
  std::map<NodeId, Reading> readings_;
};

}  // namespace cluster::replog
