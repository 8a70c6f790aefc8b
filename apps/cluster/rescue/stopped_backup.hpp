// `cluster backup --stopped`: takes a backup from the directory of a master that does not run.
#pragma once

#include <string>

#include "cluster/client/masters.hpp"

namespace cluster::app {

Result<MasterBackup> back_up_stopped_master(const std::string& directory, const std::string& path);

}  // namespace cluster::app
