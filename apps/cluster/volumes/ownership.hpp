// `cluster volumes use` chooses the copy that an instance starts on, and `cluster volumes assign`
// gives a volume to a role.
#pragma once

#include <memory>

#include "cli.hpp"
#include "volumes/volume_finder.hpp"

namespace cluster::app {

void add_volume_ownership(CliCommand volumes, const std::shared_ptr<VolumeScope>&);

}  // namespace cluster::app
