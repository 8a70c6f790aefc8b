// Writes the files of an exported project. This blocks.
#pragma once

#include <map>
#include <string>

#include "cluster/result.hpp"

namespace cluster::transfers {

// The directory must be empty or missing. `uploads` has file streams by their relative paths.
Result<void> write_export(const std::string& directory,
                          const std::map<std::string, std::string>& job_files,
                          const std::map<std::string, std::string>& uploads);

}  // namespace cluster::transfers
