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

// This document lists the chunks that are about to be removed (master/jobs/upload_collector.hpp).
// They count as missing until they are stored again.
inline constexpr const char* upload_removals_document = "upload-removals";
std::string line_of_upload_removal(const DocumentRecord& chunk);
bool is_listed_for_removal(const ClusterState&, const DocumentRecord& chunk);
bool is_chunk_stored(const ClusterState&, const std::string& name);  // False if it is listed so.

// Fails unless all uploads of the job are stored for its role, and are within the limits.
Result<void> check_uploads(const ClusterState&, const JobSpec&);

}  // namespace cluster::registry
