// The systemd unit cluster-node.service, which runs `cluster node` for one directory.
#pragma once

#include <string>

#include "cluster/result.hpp"

namespace cluster::app {

bool can_install_unit();  // True for root on a machine that runs systemd.
bool has_unit_for(const std::string& directory);
// Fails if the unit exists for another directory.
Result<void> check_unit_is_free(const std::string& directory);

// Installs and enables the unit, and starts it unless it runs. Returns true if its file has
// changed.
Result<bool> start_unit(const std::string& directory, bool restart);
bool is_unit_active();
void print_unit_log();                                 // Its last lines, on standard error.
Result<void> stop_unit(const std::string& directory);  // Only if it belongs to this directory.
// Stops and deletes the unit if it belongs to this directory.
Result<void> remove_unit(const std::string& directory);

}  // namespace cluster::app
