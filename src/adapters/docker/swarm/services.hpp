// Reads and changes Swarm services.
#pragma once

#include <string>
#include <vector>

#include "adapters/docker/common/request.hpp"
#include "adapters/docker/swarm/service_conversion.hpp"
#include "adapters/docker/swarm/service_state.hpp"

namespace cluster::docker {

Result<std::vector<SwarmService>> list_services(const Scope&);
Result<SwarmService> find_service(const Scope&, const std::string& name);

// Deploys the complete spec, and returns the warnings. For a creation, `before` has only an id and
// a name. Fails with `conflict` if the service has changed since.
Result<std::vector<std::string>> apply_service(const Scope&, const SwarmService& before, Json spec,
                                               ServiceChange);
Result<void> remove_service(const Scope&, const SwarmService&);

}  // namespace cluster::docker
