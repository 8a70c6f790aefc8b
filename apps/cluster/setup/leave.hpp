// `cluster leave`: undoes `create` or `join`.
#pragma once

#include "cluster/result.hpp"
#include "machine_directory.hpp"

namespace cluster::app {

struct LeaveChoices {
  bool deletes_data = false;  // Volumes and the last master's state may be deleted.
  bool is_forced = false;     // Continues if the masters cannot be told.
};

// Takes the machine out of its cluster, ends its node and tasks, and deletes its unit and
// directory. Requires `begin_change`. After a failure it can be repeated.
Result<void> leave_cluster(const MachineDirectory&, LeaveChoices);

Result<void> stop_node(const MachineDirectory&);  // Its tasks continue. Requires `begin_change`.
// Kills the tasks and proxies that a stopped node has left. Volumes stay.
void end_machine_tasks(const MachineDirectory&);

}  // namespace cluster::app
