// Replaces bind mounts of an application's own files for agents that cannot see them.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "cluster/job_spec.hpp"
#include "cluster/result.hpp"

namespace cluster::transfers {

// Turns each `host` mount within `paths` into an upload, or into a persistent volume if it is a
// data directory. Volumes are named after their path relative to `directory`, so that every copy of
// the application finds the same ones. The relative paths in `volume_paths` stay volumes whatever
// they contain now, and new ones are added. Returns a sentence about each path.
Result<std::vector<std::string>> replace_local_mounts(const std::vector<JobSpec*>&,
                                                      const std::string& directory,
                                                      const std::vector<std::string>& paths,
                                                      std::set<std::string>& volume_paths);

// Returns "./data" or "../data".
std::string relative_mount_path(const std::string& path, const std::string& directory);

bool is_local_directory(const std::string& path);

struct LocalMountPoint {
  std::string path;
  bool is_free = false;  // It is empty, or a container can create it.
};
// Finds a container's `path` on this machine. The mount `above` shows `directory` there.
LocalMountPoint find_mount_point(const std::string& directory, const VolumeMount& above,
                                 const std::string& path);

// Returns the directories beside `directory`, and itself.
std::vector<std::string> sibling_directories(const std::string& directory);

}  // namespace cluster::transfers
