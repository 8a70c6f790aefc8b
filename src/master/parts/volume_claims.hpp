// Tells agents which volumes a task expects (api/model/volume_identity.hpp), and protects volumes
// from the operations of frameworks.
#pragma once

#include <string>

#include "master/state/cluster_state.hpp"
#include "master/volume_reports.hpp"

namespace cluster::master {

// Returns the task's spec with its claims. They replace any that a framework has written itself.
Bytes spec_with_claims(const ClusterState&, const VolumeReports&, const TaskRecord&);

// Returns how long the task runs on while its agent is unreachable.
Duration unreachable_max_of(const ClusterState&, const TaskSpec&);

// Says why the agent's volume is not the one that this operation creates or destroys; empty if it
// is. Masters that were restored from a backup repeat operations that have long been carried out.
std::string problem_of_volume_operation(const VolumeReports&, const OperationRecord&);

}  // namespace cluster::master
