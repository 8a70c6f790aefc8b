// Replaces bind mounts of an application's own files for agents that cannot see them.
#pragma once

#include <string>
#include <vector>

#include "cluster/job_spec.hpp"
#include "cluster/result.hpp"

namespace cluster::transfers {

// Turns each `host` mount within `paths` into an upload, or into a persistent volume if it is a
// data directory. Volumes are named after their path relative to `directory`, so that every copy of
// the application finds the same ones. Returns a sentence about each path.
Result<std::vector<std::string>> replace_local_mounts(const std::vector<JobSpec*>&,
                                                      const std::string& directory,
                                                      const std::vector<std::string>& paths);

// Returns the directories beside `directory`, and itself.
std::vector<std::string> sibling_directories(const std::string& directory);

}  // namespace cluster::transfers
