// An agent without the volumes module still reports the external volumes that an earlier agent has
// left, and keeps their names reserved. It changes none of them.
#pragma once

#include <memory>
#include <string>

#include "agentlib/storage/external_storage.hpp"

namespace cluster::agentlib {

std::shared_ptr<ExternalStorage> open_unmanaged_volumes(const std::string& agent_directory);

}  // namespace cluster::agentlib
