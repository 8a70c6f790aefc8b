// Validates changes of the maintenance schedule, and computes their effects. Pure.
#pragma once

#include <string>
#include <vector>

#include "api/wire/maintenance_messages.hpp"
#include "master/state/cluster_state.hpp"

namespace cluster::operators {

std::string machine_text(const ScheduledMachine&);  // "'h4' (10.0.0.4)"

// Returns the windows that the schedule has after the change, or `invalid_argument`.
Result<std::vector<MachineWindow>> windows_after(const ClusterState&,
                                                 const wire::ChangeMaintenance&, WallTime now);

// Returns the commands for agents once the change is stored. `before` is the replaced schedule.
std::vector<ClusterCommand> agent_commands_after(const ClusterState&,
                                                 const wire::ChangeMaintenance&,
                                                 const MaintenanceSchedule& before, WallTime now);

}  // namespace cluster::operators
