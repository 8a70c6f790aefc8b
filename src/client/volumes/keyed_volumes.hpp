// Idempotency keys for the calls that change volumes at their agents (receipts.hpp). Functions that
// take a `Call` block (on_thread.hpp).
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "client/receipts.hpp"
#include "client/volumes/volume_finder.hpp"

namespace cluster::calls {

// Runs `body` on a thread of its own, unless it has succeeded with this key before.
using VolumeChange = std::function<Result<std::vector<VolumeRef>>(const Call&, const CallKey&)>;
Op<std::vector<VolumeRef>> change_volumes_once(const Client&, const CallKey&, VolumeChange body);

// Fails with `conflict` if an interrupted attempt has meant other volumes.
Result<void> pin_volumes(const Call&, const CallKey&, const std::vector<VolumePlace>&);

// Hides the volumes of this name that an interrupted removal has not meant. If none of those that
// it has meant is left, it returns them.
Result<std::vector<VolumeRef>> pin_removed_volumes(const Call&, const CallKey&,
                                                   const std::string& name,
                                                   const std::string& agent, KnownVolumes&);

}  // namespace cluster::calls
