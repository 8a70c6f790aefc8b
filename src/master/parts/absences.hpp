// How long frameworks and agents have been away, by this member's own clock.
//
// The state says since when, but by the clock of the leader of that time. A new leader whose clock
// is wrong by an hour would give them up at once, with their tasks, reservations and volumes. So
// each member notes when it has applied that somebody went away. What it has not seen, because it
// was restarted since, counts from the beginning of its term.
#pragma once

#include <map>
#include <vector>

#include "master/state/cluster_state.hpp"

namespace cluster::master {

class Absences {
 public:
  // Call it after each applied entry, whoever leads.
  void on(Time now, const ClusterState&, const std::vector<ClusterEvent>&);
  // Call it when a term begins.
  void begin(Time now, const ClusterState&);

  // Return zero for those who are not away.
  Duration of(const FrameworkId& id, Time now) const { return since(frameworks_, id, now); }
  Duration of(const AgentId& id, Time now) const { return since(agents_, id, now); }

 private:
  struct Absence {
    WallTime since;  // By the state. Another value means another absence.
    Time noticed;
  };
  template <class Id>
  static Duration since(const std::map<Id, Absence>& all, const Id& id, Time now) {
    const auto known = all.find(id);
    return known == all.end() ? Duration{} : now - known->second.noticed;
  }
  void look(Time now, const ClusterState&, const FrameworkId&);
  void look(Time now, const ClusterState&, const AgentId&);

  std::map<FrameworkId, Absence> frameworks_;
  std::map<AgentId, Absence> agents_;
};

}  // namespace cluster::master
