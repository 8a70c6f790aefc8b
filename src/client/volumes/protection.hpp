// The scheduled backups of volumes, for the other calls of `Client`.
#pragma once

#include <string>

#include "client/call.hpp"
#include "cluster/client/volume_protection.hpp"

namespace cluster::calls {

// `name` is a volume, an instance, a service, or empty.
Op<VolumeProtectionList> get_volume_protection(Call, std::string name);

}  // namespace cluster::calls
