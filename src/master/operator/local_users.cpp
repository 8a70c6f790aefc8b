#include "master/operator/local_users.hpp"

#include <sstream>

#include "api/model/caller.hpp"
#include "api/model/session_tokens.hpp"
#include "master/authority/documents.hpp"
#include "master/operator/requests/call.hpp"
#include "master/state/access_control.hpp"

namespace cluster::operators {
namespace {

bool is_local_user(const ClusterState& state, const std::string& name) {
  if (is_owner_name(name)) return true;
  // Revoked users count too, because their grants may remain.
  for (const auto& identity : documents::identities.all(state)) {
    if (identity->info.kind == IdentityKind::user && identity->info.name == name) return true;
  }
  for (const auto& invitation : documents::join_tokens.all(state)) {
    if (invitation->info.kind == IdentityKind::user && invitation->info.user == name) return true;
  }
  for (const auto& [id, token] : state.tokens()) {
    if (token.principal == name && shows_local_user(token)) return true;
  }
  return false;
}

}  // namespace

// Users who log in with a provider need tokens for the command line. So it takes a token that
// somebody else has made, for a name that is no address.
bool shows_local_user(const TokenRecord& token) {
  return token.principal.find('@') == std::string::npos && token.made_by != token.principal &&
         token.description != session_description && token.description != login_link_description;
}

Result<void> check_provided_name(const ClusterState& state, const std::string& name,
                                 std::string_view allowed) {
  std::istringstream words{std::string(allowed)};
  for (std::string word; words >> word;) {
    if (word == "*" || word == name) return {};
  }
  if (!is_local_user(state, name)) return {};
  return Error{Errc::permission, "the login is not valid: " + name +
                                     " is a local user of the cluster; if that is the same person, "
                                     "name it in the masters' --oidc-local-users, or remove an "
                                     "unused invitation with `cluster join-tokens remove`"};
}

void end_earlier_sessions(const Call& call, const std::string& name) {
  if (call.request.is_dry_run || is_local_user(call.state, name)) return;
  for (const auto& [id, token] : call.state.tokens()) {
    if (token.principal != name || token.description != session_description) continue;
    call.effects.propose(audited(call.request.who, "end session " + id + " of " + name,
                                 call.at.wall, RemoveToken{id}, call.request.caller.from));
  }
}

void store_owners(const Call& call) {
  const Caller& caller = call.request.caller;
  if (call.request.is_dry_run || call.request.is_plain ||
      registry::AccessControl(call.state).has_grants())
    return;
  const auto store = [&](const std::string& name) {
    GrantRecord grant{.id = name, .principal = name, .rights = {"admin"}};
    grant.set_at = call.at.wall;
    grant.set_by = call.request.who;
    call.effects.propose(audited(call.request.who, "grant admin to " + name, call.at.wall,
                                 SetGrant{std::move(grant)}, caller.from));
  };
  if (caller.is_trusted) {
    // The node's account does not say which of these certificates it has.
    store(admin_owner);
    store(local_owner);
  } else if (!caller.name.empty()) {
    store(caller.name);
  }
}

}  // namespace cluster::operators
