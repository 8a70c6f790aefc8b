// Finds the inputs of tasks in the state: uploads, and the outputs of earlier stages.
#pragma once

#include <string>
#include <vector>

#include "cluster/result.hpp"
#include "master/state/cluster_state.hpp"

namespace cluster::registry {

// True if the task has left outputs on an agent that is neither unreachable nor gone.
bool has_reachable_outputs(const ClusterState&, const JobTask&);

// Returns the documents of an upload, given that of its manifest, which is the first of them. None:
// the manifest is missing.
std::vector<std::string> documents_of_upload(const ClusterState&, const std::string& manifest);

// Fails unless all uploads of the job are stored for its role, and are within the limits.
Result<void> check_uploads(const ClusterState&, const JobSpec&);

}  // namespace cluster::registry
