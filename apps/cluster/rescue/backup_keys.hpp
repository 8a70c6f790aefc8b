// Replays a backup of the masters to find out which keys a restore needs.
#pragma once

#include <optional>
#include <string>
#include <vector>

namespace cluster::app {

// Returns the ids of the secrets keys that the state in a backup file needs, or none if this
// version cannot compute that state. It blocks.
std::optional<std::vector<std::string>> secrets_keys_in_backup(const std::string& path);

}  // namespace cluster::app
