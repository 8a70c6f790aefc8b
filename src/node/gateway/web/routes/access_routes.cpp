// The routes of secrets, permissions and logins.
#include "api/wire/access_messages.hpp"
#include "base/shape.hpp"
#include "node/gateway/web/routes/bodies.hpp"
#include "node/gateway/web/routes/route_table.hpp"

namespace cluster::gateway {
namespace {

template <class Request>
wire::AdminBody removal_by_id(const WebCall& call) {
  return Request{call.path[1]};
}

void add_secret_routes(RouteTable& table) {
  table.subject("Secrets");
  table.get("secrets", "secrets", "List secrets")
      .needs(Right::secrets)
      .offers("getSecrets")
      .takes(project_parameter)
      .calls();
  table.get("secrets/{name}", "secret", "Describe a secret").needs(Right::secrets).calls();
  table.post("secrets/{name}", "set_secret", "Store a secret")
      .needs(Right::secrets)
      .offers("setSecret")
      .calls()
      .guarded(key_and_revision);
  table.post("secrets/{name}/remove", "remove_secret", "Remove a secret")
      .needs(Right::secrets)
      .offers("removeSecret")
      .calls()
      .guarded(key_and_revision);
  table.post("reseal-secrets", "reseal_secrets", "Encrypt all secrets with the newest key")
      .needs(Right::secrets)
      .offers("resealSecret")
      .calls();
}

void add_permission_routes(RouteTable& table) {
  const char* only_own = "A caller without the right `permissions` sees only its own.";
  table.subject("Permissions");
  table.get("access", "check_permission", "Check a permission")
      .offers("checkAccess")
      .by(WebHandler::access)
      .takes({"right", "string", "One right, such as kill.", true})
      .takes({"principal", "string", "Default: the caller. Others need the right `permissions`."})
      .takes({"role", "string", "The role that the action concerns."})
      .takes({"job", "string", "The job or service that it concerns."})
      .takes({"user", "string", "The user, for `run_as`."})
      .returns("AccessDecision");
  table.get("host-privileges", "host_privileges", "List what relies on host privileges")
      .needs(Right::view)
      .offers("getHostPrivileges")
      .calls();
  table.post("host-privileges", "enforce_host_privileges", "Enforce the permission host")
      .needs_everywhere(Right::permissions)
      .offers("setHostPolicy")
      .calls()
      .guarded(only_key);
  table.get("grants", "grants", "List grants").note(only_own).offers("getAccess").lists("GrantRow");
  table.post("grants", "set_grant", "Set a grant")
      .note(
          "Replaces what the principal has for this role and job. The first grant of a cluster "
          "cannot be made over HTTP.")
      .needs_everywhere(Right::permissions)
      .offers("setGrant")
      .changes(new_grant)
      .body(shape_of<GrantBody>(), "principal rights")
      .guarded(only_key)
      .returns("Created");
  table.post("grants/{id}/remove", "remove_grant", "Remove a grant")
      .needs_everywhere(Right::permissions)
      .offers("removeGrant")
      .changes(removal_by_id<wire::RemoveGrantRequest>)
      .guarded(only_key);
  table.get("tokens", "tokens", "List access tokens").note(only_own).lists("TokenRow");
  table.post("tokens", "create_token", "Create an access token")
      .note(
          "A caller with a certificate needs no permission for its own token of up to 720h, which "
          "is the default.")
      .needs_everywhere(Right::permissions)
      .offers("makeToken")
      .changes(new_token)
      .body(shape_of<TokenBody>())
      .guarded(only_key)
      .returns("CreatedToken");
  table.post("tokens/{id}/remove", "remove_token", "Revoke an access token")
      .note("The caller's own tokens need no permission.")
      .needs_everywhere(Right::permissions)
      .offers("removeToken")
      .changes(removal_by_id<wire::RemoveTokenRequest>)
      .guarded(only_key);
  table.get("audit", "audit", "List the audit trail")
      .needs_everywhere(Right::view)
      .offers("getAudit")
      .lists("AuditRow");
}

void add_identity_routes(RouteTable& table) {
  table.subject("Certificates");
  const char* by_kind = "Those of agents need the right `agents`, and all others `permissions`.";
  table.get("join-tokens", "join_tokens", "List join tokens").calls();
  table.post("join-tokens", "create_join_token", "Create a join token")
      .note(by_kind)
      .offers("addJoinToken")
      .calls("kind user rights lifetime uses addresses role project")
      .guarded(only_key);
  table.post("join-tokens/{id}/remove", "remove_join_token", "Remove a join token")
      .note(by_kind)
      .offers("removeJoinToken")
      .calls()
      .guarded(only_key);
  table.get("identities", "identities", "List the machines and users that have joined").calls();
  table.post("identities/{name}/revoke", "revoke_identity", "Revoke an identity")
      .note(by_kind)
      .offers("revokeIdentity")
      .calls();
  table.get("ca", "authority", "Describe the cluster's CA").offers("getAuthority").calls();
  const auto change = [&](const char* path, const char* id, const char* summary) -> RouteTable& {
    return table.post(path, id, summary).needs_everywhere(Right::permissions).guarded(only_key);
  };
  change("ca", "configure_authority", "Configure the CA")
      .offers("changeAuthority")
      .calls("certificate_lifetime renewal_grace")
      .spreads("settings");
  change("ca/rotate", "rotate_authority", "Rotate the CA").calls("disconnect force");
  change("ca/import", "import_authority", "Import a CA").offers("importAuthority").calls();
}

void add_login_routes(RouteTable& table) {
  table.subject("Sessions");
  table.get("session", "session", "Describe the caller")
      .by(WebHandler::session)
      .without_leader()
      .returns("Session");
  table.post("session", "log_in", "Exchange a token for a cookie")
      .by(WebHandler::session)
      .without_leader()
      .body("Login");
  table.add("DELETE", "session", "log_out", "End the session of a cookie")
      .by(WebHandler::session)
      .without_leader();
  table.get("login/link", "redeem_login_link", "Log a browser in with a link of `cluster ui`")
      .by(WebHandler::login)
      .takes({"code", "string", "It is valid once."})
      .returns("redirect");
  table.get("login", "begin_login", "Send a browser to the OpenID Connect provider")
      .by(WebHandler::login)
      .returns("redirect");
  table.get("login/callback", "finish_login", "Receive a browser from that provider")
      .by(WebHandler::session)
      .without_leader()
      .takes({"state", "string", "The provider repeats it."})
      .takes({"code", "string", "The authorization code."})
      .returns("redirect");
}

}  // namespace

void add_access_routes(RouteTable& table) {
  add_secret_routes(table);
  add_permission_routes(table);
  add_identity_routes(table);
  add_login_routes(table);
}

}  // namespace cluster::gateway
