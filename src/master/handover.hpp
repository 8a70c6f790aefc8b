// Decides when a follower asks for the leadership, because most agents reach it but not the leader.
// Pure. A majority of agents cannot be on both sides, so the leadership does not move back and
// forth.
#pragma once

#include <map>

#include "master/state/cluster_state.hpp"

namespace cluster::master {

class Handover {
 public:
  explicit Handover(Duration agent_timeout) : agent_timeout_(agent_timeout) {}

  // Forgets all reports, and ignores those of the next agent timeout: they may concern an earlier
  // leader. Call it when the leadership changes.
  void reset(Time now);
  // The agent could not connect to the present leader. Returns true if this master should lead.
  bool on_report(Time now, const ClusterState&, const AgentId&);

 private:
  const Duration agent_timeout_;
  std::map<AgentId, Time> reports_;
  Time ignored_until_ = Time::min();
  Time next_count_ = Time::min();
};

}  // namespace cluster::master
