// Says which files of ended tasks must be kept (ADR 0097). The answers do not depend on who has the
// files, so they also hold for a copy that the job's record does not name yet.
#pragma once

#include "api/wire/job_files_messages.hpp"
#include "master/state/cluster_state.hpp"

namespace cluster::registry {

bool lists_failure(const JobRecord*, const TaskId&);  // The job may be null.

// True for one lifetime after a restore. These masters may not know jobs that are still young.
bool may_lack_young_jobs(const ClusterState&);

// True while the task's job is kept, or may be unknown because of a restore.
bool needs_files_of(const ClusterState&, const TaskId&);

wire::JobFilesRelease unneeded_files(const ClusterState&, const wire::JobFilesQuery&);

}  // namespace cluster::registry
