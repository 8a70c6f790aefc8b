// Decides whether a service has what a change has asked for. Pure.
#pragma once

#include <cstdint>

#include "api/wire/service_messages.hpp"
#include "cluster/client/services.hpp"

namespace cluster::calls {

// Sets `outcome` and `text`.
DeploymentProgress progress_of(const wire::ServiceRow&, const Deployment&);

// Returns `awaited`, or the version that has replaced it only to add its image's volumes.
std::uint32_t followed_version(const ServiceRecord&, std::uint32_t awaited);

// True if later changes have left nothing to wait for, and no outcome to report.
bool is_superseded(const ServiceRecord&, const Deployment&);

}  // namespace cluster::calls
