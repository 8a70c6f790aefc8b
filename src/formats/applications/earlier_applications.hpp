// Deals with the applications that earlier releases have deployed. Deploying the same files again
// must neither repeat a batch nor discard data. Which form a project has shows only when its jobs
// are compared with the files, so these are steps of `prepare_application`.
#pragma once

#include <string>

#include "client/applications/application_run.hpp"
#include "client/applications/mounted_volumes.hpp"

namespace cluster::calls {

// earlier_conversions.cpp

// True if an earlier version has made the batch of the same files, so it does the job's work.
Result<bool> is_served_by_batch(const ApplicationRun&, const JobSpec& packed, const JobInfo& batch);
// Fails if a service of an earlier version has data in a VOLUME of its image, but in no volume.
Result<void> check_unsaved_files(ApplicationRun&);

// earlier_deployments.cpp

// Deals with data that an earlier version has stored in a volume which a claim template replaces.
// A single instance keeps that volume. With several, it fails unless the deployment is forced.
Result<void> keep_replaced_volumes(ApplicationRun&);
// Replaces a `sub_path` by the separate volume in which an earlier version has stored its data.
Result<void> keep_separate_volumes(ApplicationRun&);
// Lets a single instance keep the host name under which it has stored its data.
Result<void> keep_host_names(ApplicationRun&);

// written_copies.cpp

// True if a task writes to its own copy of the directory, and has not begun with the present files.
Result<bool> began_with_other_files(ApplicationRun&, const DirectoryVolume&, const Upload& packed,
                                    const std::string& digest_of_files);
// Fails if the volume cannot get the one last state of such copies, and says what the user can do.
Result<void> check_written_copies(ApplicationRun&, const std::string& name, const DirectoryVolume&);
// Stops the services that have such copies, and gives the volume the files of their last task.
Result<void> adopt_written_copy(ApplicationRun&, const std::string& name, const DirectoryVolume&);

}  // namespace cluster::calls
