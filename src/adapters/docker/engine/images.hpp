// A pulled image is a record of its digest and configuration. Each agent gets the layers from the
// registry when it first runs that digest, so an image is never on one machine only.
#pragma once

#include <string>

#include "adapters/docker/common/request.hpp"

namespace cluster::docker {

// Returns the name as Docker shows it: "alpine:latest" for "docker.io/library/alpine".
std::string familiar_image_name(std::string name);

// Finds a record by its name or id. It has "name", "digest", "config", "pulled", and "source",
// which is the name for tasks.
Result<Json> find_image(const Scope&, const std::string& name);

}  // namespace cluster::docker
