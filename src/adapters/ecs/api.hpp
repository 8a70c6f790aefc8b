// Serves the API of Amazon ECS: clusters are projects, container instances are agents, and a
// standalone task is a batch. docs/reference/docker-ecs-dcos.md describes it, and docs/PROTOCOL.md
// its records.
#pragma once

#include <memory>

#include "adapters/hosting/optional_api.hpp"

namespace cluster::ecs {

std::unique_ptr<hosting::OptionalApi> make_api();

}  // namespace cluster::ecs
