// Reads the record at `container_config_key` of any release, and returns its parts in the current
// form. The results are never stored.
#pragma once

#include <string>

#include "adapters/docker/common/request.hpp"
#include "adapters/docker/engine/container_config.hpp"

namespace cluster::docker {

ContainerBody current_container_body(const Json& record);
// Returns the user that the container's image names; empty if it names none or is unknown.
std::string image_user_of(const Scope&, const Json& record, const std::string& image_id);

}  // namespace cluster::docker
