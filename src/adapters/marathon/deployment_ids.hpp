// Each request has a deployment id: the time at which it was made. It is stored with the change, so
// the next leader knows it: in a note of a version, or in the reason of a scaling decision. Pure.
#pragma once

#include <string>
#include <string_view>

#include "api/model/service.hpp"

namespace cluster::marathon {

inline constexpr const char* deployment_note = "marathon.deployment";

// Returns `ChangeServiceRequest::reason` for this deployment.
std::string deployment_reason(const std::string& id);
// Returns the id in such a reason, or "".
std::string deployment_in(std::string_view reason);
// Returns the id of the request that deployed the version, or changed its settings last.
std::string deployment_of(const ServiceVersion&);

struct LatestChange {
  std::string id{};
  const ScalingDecision* scaling = nullptr;  // Null: it deployed a version.
};
// `shown` counts if the service has no deployment.
LatestChange latest_change(const ServiceRecord&, const ServiceVersion& shown);

// Returns the time with which an id begins.
std::string time_of_deployment(const std::string& id);

}  // namespace cluster::marathon
