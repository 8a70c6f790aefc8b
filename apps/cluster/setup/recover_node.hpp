// `cluster recover --in-place`: stops this machine's node, recovers the quorum, and starts it
// again.
#pragma once

#include <string>

#include "security.hpp"

namespace cluster::app {

// An empty path selects the default directory. `security` is for a master that is not enrolled.
int recover_node(const std::string& path, const SecurityOptions& security, bool force);

}  // namespace cluster::app
