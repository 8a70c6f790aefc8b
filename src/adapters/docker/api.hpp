// Docker's Engine API, with Swarm's part of it: each project looks like one Docker host.
#pragma once

#include <memory>

#include "adapters/hosting/optional_api.hpp"

namespace cluster::docker {

std::unique_ptr<hosting::OptionalApi> make_api();

}  // namespace cluster::docker
