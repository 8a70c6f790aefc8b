// The volumes of containers, and the containers that share them.
#pragma once

#include "adapters/docker/common/request.hpp"
#include "adapters/docker/engine/container.hpp"

namespace cluster::docker {

// Applies VolumeDriver and VolumesFrom to the mounts of a new container.
Result<void> inherit_volumes(const Scope&, const Json& host_config, const std::string& id,
                             TaskSettings&);

// Adds the inherited mounts to the settings of a run, and makes it go where its volumes are.
Result<void> mount_container_volumes(const Scope&, const Container&, TaskSettings&);

}  // namespace cluster::docker
