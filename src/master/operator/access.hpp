// Says which right a request of an operator's tool needs, for all protocols. Pure.
//
// The right is in the descriptor of the request, or beside its action (requests/request_kinds.hpp).
#pragma once

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "cluster/result.hpp"
#include "master/operator/request.hpp"
#include "master/state/access_control.hpp"
#include "master/state/access_objects.hpp"

namespace cluster::operators {

struct RequestNeeds {
  std::string what{};  // For the audit trail: "drain agent web-1".
  // All of these are needed.
  std::vector<registry::AccessNeed> needs{};
  // This right is needed for some role or job. The request then concerns only what it allows.
  std::optional<Right> some{};

  void add(const std::vector<registry::AccessNeed>& more) {
    needs.insert(needs.end(), more.begin(), more.end());
  }
};

inline RequestNeeds needs(std::string what, Right right, AccessObject object = {}) {
  return {.what = std::move(what), .needs = {{right, std::move(object)}}};
}
inline RequestNeeds needs_some(std::string what, Right right) {
  return {.what = std::move(what), .some = right};
}

// `request.caller` must have been identified.
RequestNeeds needs_of(const Request& request, const ClusterState&,
                      const RequestTable& = complete_requests());

// Checks whether the sender of the request may do this. `caller` says who it is (`identify`); it
// replaces what the request said. Fails with `permission`; the error names the missing right.
Result<void> admit(Request&, Result<Caller> caller, const ClusterState&,
                   const RequestTable& = complete_requests());

// People may make tokens for themselves that last this long, without the right `permissions`.
inline constexpr Duration own_token_lifetime_max = std::chrono::hours(24 * 30);

}  // namespace cluster::operators
