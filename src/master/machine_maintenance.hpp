// Says what the maintenance schedule of machines means for their agents. Pure.
//
// The schedule is the truth. An agent's own window follows it, and causes its drain and its inverse
// offers. An agent whose machine is not in the schedule may have a window too.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "api/model/maintenance.hpp"
#include "master/state/cluster_state.hpp"

namespace cluster::master {

// The pointers lead into a schedule.
struct MachineEntry {
  const MachineWindow* window = nullptr;
  const ScheduledMachine* machine = nullptr;
};

// Returns the entries that name the agent's machine, those that are down first. Each name of an
// entry must be a host name or address of the agent.
std::vector<MachineEntry> entries_for(const MaintenanceSchedule&, const AgentRecord&);
template <class Source>
bool is_machine_down(const Source& state, const AgentRecord& agent) {
  const auto schedule = documents::maintenance.find(state);
  const std::vector<MachineEntry> entries = entries_for(schedule.or_empty(), agent);
  return !entries.empty() && entries.front().machine->is_down();
}
// Explains that the agent's machine is down, and how to change that.
std::string machine_down_text(const AgentId&);

// Returns the window of the entry's agents; none if it is over.
std::optional<MaintenanceWindow> agent_window(const MachineEntry&, WallTime now);
// Describes the agent's own window, which it must have, as a part of a schedule.
MachineWindow machine_window_of(const AgentRecord&);
// Returns the schedule, followed by the windows of agents whose machines are not in it.
std::vector<MachineWindow> all_machine_windows(const ClusterState&);

// Returns what the agent still needs to follow the schedule. It keeps a window of its own unless
// its machine is down.
std::vector<ClusterCommand> commands_to_follow(const MaintenanceSchedule&, const AgentRecord&,
                                               WallTime now);

}  // namespace cluster::master
