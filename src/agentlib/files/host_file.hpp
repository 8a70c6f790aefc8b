// Decides which files of the agent's machine a task may have.
#pragma once

#include <string>
#include <vector>

#include "agentlib/container/users.hpp"
#include "base/files/owned_file.hpp"
#include "cluster/result.hpp"

namespace cluster::agentlib {

Error not_allowed(const std::string& path);  // Tells how the operator can allow it.

// Returns `path` without links if it is one of the operator's `allowed` directories or files, or
// below one. Fails with `permission` otherwise, and with `not_found` if it does not exist.
Result<std::string> find_allowed(const std::string& path, const std::vector<std::string>& allowed);

// Opens a file or directory for reading if it is allowed, or if every user of the machine may read
// it. An agent without root may read whatever its user may, because its tasks are this user too.
// `reader` must be able to read it too, as if the allowed directory were mounted for it. Nothing in
// the directory of any agent is opened, and nothing that /proc shows of a process.
Result<OwnedFile> open_host_file(const std::string& path, const std::vector<std::string>& allowed,
                                 const TaskUser& reader = {});

}  // namespace cluster::agentlib
