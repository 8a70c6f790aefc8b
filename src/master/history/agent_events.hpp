// Records when agents disconnect and return, and when their disks stop and resume working, which
// only the leader sees. The events are proposed in batches, because thousands of agents may
// disconnect together.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "api/wire/agent_problem.hpp"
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
  void on_disk(const AgentId&, WallTime, const wire::AgentProblem* fault);  // Null: it works.

  void flush(Effects&);

 private:
  void add(const AgentRecord&, WallTime, const char* kind, const char* message);

  const ClusterState& state_;
  std::set<AgentId> absent_;
  std::map<AgentId, std::string> disk_faults_;  // The kinds of the events that were last recorded.
  std::vector<EventFacts> pending_;
};

}  // namespace cluster::master
