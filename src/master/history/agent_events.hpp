// Records when agents disconnect and return, which only the leader sees. The events are proposed
// in batches, because thousands of agents may disconnect together.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "master/effects.hpp"
#include "master/state/cluster_state.hpp"

namespace cluster::master {

class AgentEvents {
 public:
  // Continues with the absences that earlier leaders have recorded.
  explicit AgentEvents(const ClusterState&);

  // These do nothing if that is known already.
  void on_absent(const AgentId&, WallTime since, const char* why);
  void on_present(const AgentId&, WallTime);

  void flush(Effects&);

 private:
  void add(const AgentRecord&, WallTime, const char* kind, const char* message);

  const ClusterState& state_;
  std::set<AgentId> absent_;
  std::vector<EventFacts> pending_;
};

}  // namespace cluster::master
