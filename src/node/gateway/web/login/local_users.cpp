#include "node/gateway/web/login/local_users.hpp"

#include <sstream>

#include "client/login_link.hpp"
#include "master/controllers/pki/authority/documents.hpp"

namespace cluster::gateway {
namespace {

bool is_local_user(const ClusterState& state, const std::string& name) {
  // These are the users of `cluster create` and `cluster up`, and the masters.
  if (name == "admin" || name == "local" || name == "master") return true;
  // Revoked users count too, because their grants may remain.
  for (const auto& identity : documents::identities.all(state)) {
    if (identity->info.kind == IdentityKind::user && identity->info.name == name) return true;
  }
  for (const auto& invitation : documents::join_tokens.all(state)) {
    if (invitation->info.kind == IdentityKind::user && invitation->info.user == name) return true;
  }
  // Those who log in with a provider need tokens for the command line. So a token shows a local
  // user only if somebody else has made it, for a name that is no address.
  if (name.find('@') != std::string::npos) return false;
  for (const auto& [id, token] : state.tokens()) {
    if (token.principal == name && token.made_by != name &&
        token.description != session_description &&
        token.description != calls::login_link_description)
      return true;
  }
  return false;
}

}  // namespace

Result<void> check_provided_name(const ClusterState& state, const std::string& name,
                                 std::string_view allowed) {
  std::istringstream words{std::string(allowed)};
  for (std::string word; words >> word;) {
    if (word == "*" || word == name) return {};
  }
  if (!is_local_user(state, name)) return {};
  return Error{Errc::permission, "the login is not valid: " + name +
                                     " is a local user of the cluster; if that is the same person, "
                                     "name it in the masters' --oidc-local-users"};
}

}  // namespace cluster::gateway
