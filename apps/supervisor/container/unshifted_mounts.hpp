// Mounts for a container that has an image but no user namespace.
//
// Layers and volumes are stored with the ids that a user namespace would have on the machine.
// Id-mapped mounts translate them back, so the same files serve containers of both kinds.
#pragma once

#include <string>
#include <vector>

#include "agentlib/container/plan.hpp"

// Returns a user namespace with the inverse of the plan's id maps, or -1 and sets errno.
int open_inverse_ids(const cluster::agentlib::ContainerPlan& plan);

// Applies the id maps of a user namespace to a detached mount. Sets errno on failure.
bool map_mount_ids(int tree, int user_namespace);

// Attaches mounts of directories below `place`, which they hide. The kernel clones only attached
// mounts, and takes only those as layers. Sets errno on failure.
bool park_mounts(const std::vector<int>& trees, const std::string& place);
