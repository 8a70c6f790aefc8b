// Decides whether a service has what a change has asked for. Pure.
#pragma once

#include <optional>

#include "api/wire/service_messages.hpp"
#include "cluster/client/services.hpp"

namespace cluster::calls {

// Sets `outcome` and `text`.
DeploymentProgress progress_of(const wire::ServiceRow&, const Deployment&);

// For older masters, which do not say what a request has begun, these infer it from the service.
wire::Deployed infer_change(const ServiceRecord& now);
// `before` is the service before the `DeployRequest`; none: there was no such service.
wire::Deployed infer_deploy(const std::optional<ServiceRecord>& before, const ServiceRecord& now);

// Returns `awaited`, or the version that has replaced it only to add its image's volumes.
std::uint32_t followed_version(const ServiceRecord&, std::uint32_t awaited);

// True if later changes have left nothing to wait for, and no outcome to report.
bool is_superseded(const ServiceRecord&, const Deployment&);

}  // namespace cluster::calls
