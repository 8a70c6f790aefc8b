// `cluster volumes snapshot`, `copy` and `grow`.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "cli.hpp"
#include "volumes/volume_finder.hpp"

namespace cluster::app {

void add_volume_copies(CliCommand volumes, const std::shared_ptr<VolumeScope>&);

// Copies each volume on its agent to its name with this suffix: those of one instance as they are
// at one moment. Returns the copies. After a failure, none is left.
Result<std::vector<VolumePlace>> take_snapshots(Client&, const std::vector<VolumePlace>&,
                                                const std::string& suffix);
// Says on stderr which of them could not be removed.
void remove_snapshots(Client&, const std::vector<VolumePlace>&);

}  // namespace cluster::app
