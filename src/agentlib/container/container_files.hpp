// The files and directories that every container has, whatever its image contains.
#pragma once

#include <string>
#include <vector>

#include "agentlib/container/decision.hpp"
#include "agentlib/container/plan.hpp"
#include "cluster/result.hpp"

namespace cluster::agentlib {

// Adds /proc, /sys and a private /dev with the usual devices and those of the settings.
Result<void> add_system_mounts(ContainerPlan& plan, const TaskSettings& settings);

// Hides and protects the parts of /proc and /sys that concern the whole machine.
void protect_system_files(ContainerPlan& plan);

// Reads the files that `decide_program` needs.
MachineFiles read_machine_files();

// Writes those of /etc/hosts, /etc/hostname and /etc/resolv.conf to `directory` that the task has
// for itself, and mounts them. `service_names` is the file with the names of services; empty: none.
Result<void> add_network_files(ContainerPlan& plan, const ProgramDecision& decision,
                               const std::string& directory, const std::string& service_names);

}  // namespace cluster::agentlib
