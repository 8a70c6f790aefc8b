// `cluster volumes snapshot`, `copy` and `grow`.
#pragma once

#include <memory>

#include "backups/agents.hpp"
#include "cli.hpp"
#include "volumes/volume_finder.hpp"

namespace cluster::app {

void add_volume_copies(CliCommand volumes, const std::shared_ptr<VolumeScope>&);

backups::Part part_of(const VolumePlace&);
// Returns an observer that prints. From now on, this process ignores SIGPIPE.
backups::Observer terminal_observer();

}  // namespace cluster::app
