// Makes the bind mounts of an application work on the cluster that it is deployed to.
//
// The caller could start the agents of a local cluster with any `--host-path`, so a grant gives it
// nothing new. Call these functions inside `Call::blocking`, and never on behalf of somebody else.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "client/call.hpp"
#include "cluster/job_spec.hpp"

namespace cluster::calls {

inline constexpr std::string_view mount_note_prefix = "application.mount.";
// With a volume's name, it has the digest of the local files with which that volume has begun.
inline constexpr std::string_view initial_files_note_prefix = "application.initial-files.";

struct LocalMounts {
  std::string project{};
  std::string directory{};           // The application's. Everything in it is its own.
  std::vector<std::string> paths{};  // Further absolute paths that its files name as relative ones.
  bool may_be_missing = false;       // True: a local source that does not exist is no error.
};

// A local cluster lets the project mount the application's own paths, and without root all others
// too. For another cluster, the mounts become uploads and volumes. Returns sentences for the user.
//
// The project's notes record where each path has its data, and the caller must store them. Fails if
// that place would change.
Result<std::vector<std::string>> resolve_local_mounts(
    const Call&, const std::vector<JobSpec*>&, const LocalMounts&,
    std::map<std::string, std::string>& project_notes);

void revoke_local_mounts(const Call&, const std::string& project);

}  // namespace cluster::calls
