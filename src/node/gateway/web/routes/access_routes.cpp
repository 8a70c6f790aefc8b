// The routes of permissions, teams and logins.
#include "api/wire/access_messages.hpp"
#include "base/shape.hpp"
#include "node/gateway/web/routes/bodies.hpp"
#include "node/gateway/web/routes/route_table.hpp"

namespace cluster::gateway {
namespace {

void add_permission_routes(RouteTable& table) {
  const char* only_own = "A caller without the right `permissions` sees only its own.";
  table.subject("Permissions");
  table.get("access", "check_permission", "Check a permission")
      .sends(wire::CheckAccess())
      .by(WebHandler::access)
      .takes({"right", "string", "One right, such as kill.", true})
      .takes({"principal", "string", "Default: the caller. Others need the right `permissions`."})
      .takes({"role", "string", "The role that the action concerns."})
      .takes({"job", "string", "The job or service that it concerns."})
      .takes({"user", "string", "The user, for `run_as`."})
      .returns("AccessDecision");
  table.get("grants", "grants", "List grants")
      .note(only_own)
      .sends(wire::GetAccess())
      .lists("GrantRow");
  table.post("grants", "set_grant", "Set a grant")
      .note("Replaces what the principal has for this role and job.")
      .sends(wire::SetGrantRequest())
      .changes(new_grant)
      .body(shape_of<GrantBody>(), "principal rights")
      .guarded(only_key)
      .returns("Created");
  table.post("grants/{id}/remove", "remove_grant", "Remove a grant")
      .sends(wire::RemoveGrantRequest())
      .guarded(only_key);
  table.get("tokens", "tokens", "List access tokens").note(only_own).lists("TokenRow");
  table.post("tokens", "create_token", "Create an access token")
      .note(
          "A caller with a certificate needs no permission for its own token of up to 720h, which "
          "is the default.")
      .sends(wire::MakeTokenRequest())
      .changes(new_token)
      .body(shape_of<TokenBody>())
      .returns("CreatedToken");
  table.post("tokens/{id}/remove", "remove_token", "Revoke an access token")
      .note("The caller's own tokens need no permission.")
      .sends(wire::RemoveTokenRequest());
  table.get("audit", "audit", "List the audit trail").sends(wire::GetAudit()).lists("AuditRow");
}

void add_team_routes(RouteTable& table) {
  table.subject("Projects");
  table.post("teams", "create_team", "Create a team, or add members to it")
      .note("Creates a project, a quota, grants and invitations. It can be repeated.")
      .needs(Right::permissions)
      .calls(
          "role limit guarantee default_resources members rights lifetime addresses class_max "
          "outranks_others");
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
  add_permission_routes(table);
  add_team_routes(table);
  add_login_routes(table);
}

}  // namespace cluster::gateway
