#include "node/gateway/admission.hpp"

#include <utility>

#include "api/model/task_token.hpp"
#include "master/state/access_control.hpp"
#include "node/gateway/authentication.hpp"

namespace cluster::gateway {
namespace {

bool has_any_right(const registry::CallerRights& rights) {
  for (std::size_t i = 0; i < right_count; ++i) {
    if (rights.allows_some(static_cast<Right>(i))) return true;
  }
  return false;
}

}  // namespace

Result<Caller> admit(HttpRequest& request, const AdmissionRules& rules, const ClusterState& state,
                     WallTime now, SecretBox* keys) {
  const registry::AccessControl access(state);
  Caller shown = caller_of(request);
  auto caller = access.identify(shown, now, keys);
  if (!caller && !access.has_grants() && !is_task_token(shown.token)) {
    if (rules.needs_proof && (shown.name.empty() || has_bearer_token(request))) return caller;
    remove_credentials(request);
    shown.token.clear();
    caller = std::move(shown);
  }
  if (caller && rules.needs_proof && access.is_open_to(*caller)) {
    return Error{Errc::permission,
                 "only the account that runs this master needs no login; others need a token from "
                 "`cluster tokens make`, or a link from `cluster ui`"};
  }
  if (caller && request.body.size() > strangers_body_max &&
      !has_any_right(access.rights_of(*caller))) {
    return Error{
        Errc::permission,
        "a request of over 64 KiB needs the token or certificate of a user with permissions"};
  }
  return caller;
}

std::string audit_name(const Caller& caller) {
  return caller.name.empty() ? caller.from : caller.name;
}

}  // namespace cluster::gateway
