// Plans the isolation of confined tasks. Without an image, such a task gets an empty root, into
// which the machine's system directories are mounted read-only.
#pragma once

#include <string>
#include <vector>

#include "agentlib/container/plan.hpp"
#include "cluster/confinement.hpp"
#include "cluster/result.hpp"
#include "cluster/task_settings.hpp"

namespace cluster::agentlib {

// Returns what is wrong with the options; empty: nothing.
std::string problem_of_confinement(const ConfinementOptions&);

// Restricts a plan that has its namespaces, user and capabilities. Fails with `invalid_argument` if
// a setting would let the task leave its confinement.
Result<void> confine_plan(ContainerPlan&, const TaskSettings&, const ConfinementOptions&);

// Adds the visible parts of the machine, and temporary directories of the task's own.
void add_machine_view(ContainerPlan&, const ConfinementOptions&);

// Appends the directory of `ConfinementOptions::program` to PATH.
void add_program_to_path(std::vector<std::string>& environment);

// True if confined tasks see this path of the machine, which has no links.
bool is_visible_when_confined(const std::string& path, const ConfinementOptions&);

}  // namespace cluster::agentlib
