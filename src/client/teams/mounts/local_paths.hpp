// Replaces bind mounts of an application's own files for agents that cannot see them.
#pragma once

#include <cstddef>
#include <set>
#include <string>
#include <vector>

#include "cluster/job_spec.hpp"
#include "cluster/result.hpp"

namespace cluster::transfers {

// Turns each `host` mount within `paths` into an upload if it is read-only, and otherwise into a
// persistent volume that begins with the local files. Volumes are named after their path relative
// to `directory`, so that every copy of the application finds the same ones.
//
// The relative paths in `volume_paths` stay volumes, and new ones are added. Those that are also in
// `filled_paths` become uploads once they are read-only. Returns a sentence about each path.
Result<std::vector<std::string>> replace_local_mounts(const std::vector<JobSpec*>&,
                                                      const std::string& directory,
                                                      const std::vector<std::string>& paths,
                                                      std::set<std::string>& volume_paths,
                                                      const std::set<std::string>& filled_paths);

// Returns the place in a sandbox for the local files of such a volume.
std::string upload_path_of_volume(const std::string& volume);

// Covers names, contents and links, and is the same in every checkout.
Result<std::string> digest_of_directory(const std::string& path);

// A private temporary directory, which is removed with this object.
class ScratchDirectory {
 public:
  ScratchDirectory() = default;
  ScratchDirectory(const ScratchDirectory&) = delete;
  ScratchDirectory& operator=(const ScratchDirectory&) = delete;
  ~ScratchDirectory();

  Result<std::string> new_path();  // Nothing exists there yet.

 private:
  std::string path_;
  std::size_t count_ = 0;
};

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
