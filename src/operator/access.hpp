// Says which right each request of an operator's tool needs: one table for all protocols. Pure.
//
// A new request does not compile before it has an entry in access.cpp.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "cluster/result.hpp"
#include "operator/request.hpp"
#include "registry/state/access_control.hpp"
#include "registry/state/access_objects.hpp"
#include "wire/resource_messages.hpp"
#include "wire/schedule_messages.hpp"
#include "wire/service_messages.hpp"

namespace cluster::operators {

struct RequestNeeds {
  std::string what{};  // For the audit trail: "drain agent web-1".
  // All of these are needed.
  std::vector<registry::AccessNeed> needs{};
  // This right is needed for some role or job. The request then concerns only what it allows.
  std::optional<Right> some{};
};

// `request.caller` must have been identified.
RequestNeeds needs_of(const Request& request, const ClusterState&);

// Checks whether the sender of the request may do this. `caller` says who it is (`identify`); it
// replaces what the request said. Fails with `permission`; the error names the missing right.
Result<void> admit(Request&, Result<Caller> caller, const ClusterState&);

// Describes a change for the audit trail.
std::string audit_text(const wire::SetQuotaRequest&);
std::string audit_text(const wire::ChangeBookingRequest&);
std::string audit_text(const wire::ChangeServiceRequest&);
std::string audit_text(const wire::ChangeScheduleRequest&);

// People may make tokens for themselves that last this long, without the right `permissions`.
inline constexpr Duration own_token_lifetime_max = std::chrono::hours(24 * 30);

}  // namespace cluster::operators
