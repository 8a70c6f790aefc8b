#include "node/gateway/web/login/sessions.hpp"

#include <algorithm>
#include <chrono>
#include <nlohmann/json.hpp>
#include <utility>

#include "api/model/group_names.hpp"
#include "api/model/session_tokens.hpp"
#include "base/text/hex.hpp"
#include "base/text/json_text.hpp"
#include "base/text/url_encoding.hpp"
#include "master/operator/local_users.hpp"
#include "master/operator/service.hpp"
#include "master/replica/driver.hpp"
#include "master/state/access_control.hpp"
#include "master/state/command_codec.hpp"
#include "master/state/token_lookup.hpp"
#include "node/gateway/authentication.hpp"
#include "node/gateway/web/response_tables.hpp"

namespace cluster::gateway {

struct SessionResponse {
  std::string principal;
  std::vector<std::string> groups{};
  bool is_enforced;
  std::vector<std::string_view> logins{"token"};
  std::vector<std::string_view> rights{};
  std::string cluster;
  wire::MasterStatus status;
  bool sees_all;
  std::vector<std::string> other_masters;
};

namespace {

constexpr std::string_view login_cookie = "cluster-login";
constexpr Duration login_time_max = std::chrono::minutes(10);
constexpr std::size_t groups_max = 100;        // A token has at most these.
constexpr std::string_view place = "{value}";  // In a cookie whose value is not known yet.

std::string with_value(std::string cookie, const std::string& value) {
  return cookie.replace(cookie.find(place), place.size(), value);
}

// Returns the groups that a token can name. If there are too many, those that have grants are kept.
std::vector<std::string> fitting_groups(std::vector<std::string> groups,
                                        const ClusterState::Grants& grants) {
  for (std::string& group : groups) group = operators::stored_group(group);
  std::erase_if(groups, [](const std::string& group) {
    return group.empty() || group.size() > 200 ||
           std::ranges::any_of(group, [](unsigned char c) { return c <= ' ' || c == 0x7f; });
  });
  const auto has_grant = [&](const std::string& group) {
    const std::string principal = "group:" + group;
    const auto at = grants.lower_bound(principal);
    return at != grants.end() && at->second.principal == principal;
  };
  if (groups.size() > groups_max) std::ranges::stable_partition(groups, has_grant);
  groups.resize(std::min(groups.size(), groups_max));
  return groups;
}

}  // namespace

const FieldTable<SessionResponse>& session_table() {
  using Row = SessionResponse;
  static const auto& table =
      *new FieldTable<Row>("Session", "The caller, and the rights that it has in any scope.",
                           {{"principal", &Row::principal},
                            {"groups", &Row::groups},
                            {"is_enforced", &Row::is_enforced},
                            {"logins", &Row::logins},
                            {"rights", &Row::rights},
                            {"cluster", &Row::cluster},
                            {"version", [](const Row& row) { return row.status.version; }},
                            {"master", [](const Row& row) { return row.status.self.value(); }},
                            {"sees_all", &Row::sees_all},
                            {"other_masters", &Row::other_masters}});
  return table;
}

Sessions::Sessions(const MasterParts& parts, const SessionSettings& settings,
                   std::function<std::vector<std::string>()> other_masters)
    : parts_(parts), settings_(settings), other_masters_(std::move(other_masters)) {}

Result<Caller> Sessions::identify(HttpRequest& request) const {
  return admit(request, settings_.admission, parts_.registry.state(), parts_.host.wall_now(),
               parts_.master.token_keys());
}

void Sessions::handle(const WebCall& call) {
  if (call.is({"login"})) return begin_oidc(call);
  if (call.is({"login", "callback"})) return finish_oidc(call);
  if (call.is({"login", "link"})) return redeem_link(call, call.parameter("code"));
  if (call.is_get()) return describe(call);
  if (call.request.method == "POST") return log_in(call);
  log_out(call);
}

void Sessions::describe(const WebCall& call) const {
  const ClusterState& state = parts_.registry.state();
  const registry::AccessControl access(state);
  const registry::CallerRights rights =
      call.is_admitted ? access.rights_of(call.caller) : registry::CallerRights();
  wire::MasterStatus status;
  // The master responds to this request before the call returns.
  parts_.operators.handle({.body = wire::GetStatus{}, .who = {}, .cancel = {}},
                          [&status](const wire::AdminBody& answer) {
                            if (const auto* own = answer.get_if<wire::MasterStatus>()) {
                              status = *own;
                            }
                          });
  SessionResponse session{.principal = call.caller.name,
                          .is_enforced = !call.is_admitted || !access.is_open_to(call.caller),
                          .cluster = settings_.cluster_name.empty()
                                         ? hex_of(state.cluster().value())
                                         : settings_.cluster_name,
                          .status = std::move(status),
                          .sees_all = rights.allows(Right::view, {}),
                          .other_masters = other_masters_()};
  for (const std::string& group : call.caller.groups)
    session.groups.push_back(operators::shown_name(group));
  if (settings_.oidc) session.logins.push_back("oidc");
  for (std::size_t i = 0; i < right_count; ++i) {
    const auto right = static_cast<Right>(i);
    if (rights.allows_some(right)) session.rights.push_back(to_string(right));
  }
  call.respond(session_table().json(session));
}

std::string Sessions::cookie(std::string_view name, std::string_view value, Duration lifetime,
                             std::string_view same_site) const {
  const auto seconds = std::chrono::duration_cast<std::chrono::seconds>(lifetime).count();
  std::string text(name);
  text.append("=").append(value).append("; Path=/; HttpOnly; SameSite=").append(same_site);
  text += "; Max-Age=" + std::to_string(std::max<std::int64_t>(seconds, 0));
  return settings_.is_secure ? text + "; Secure" : text;
}

void Sessions::log_in(const WebCall& call) {
  if (call.request.body.size() > strangers_body_max)
    return call.refuse(Errc::too_large, "a login has at most 64 KiB");
  const auto json = json_from<nlohmann::json>(call.request.body);
  const auto found = json.is_object() ? json.find("token") : json.end();
  if (found == json.end() || !found->is_string()) {
    return call.refuse(Errc::invalid_argument, R"(write {"token": "cluster_..."})");
  }
  const std::string token = found->get<std::string>();
  const ClusterState& state = parts_.registry.state();
  const WallTime now = parts_.host.wall_now();
  if (const auto link = registry::valid_token(state, token, now);
      link && (*link)->description == login_link_description)
    return redeem_link(call, token);
  const auto caller = registry::AccessControl(state).identify({.token = token}, now);
  const auto parts = registry::parse_token(token);
  if (!caller || !parts) {
    return call.refuse(caller ? Error{Errc::permission, "a token begins with cluster_"}
                              : caller.error());
  }
  const TokenRecord* record = state.tokens().get(std::string(parts->id));
  const Duration lifetime = record == nullptr ? settings_.lifetime : record->expires_at - now;
  HttpResponse response = json_response("{}");
  response.headers.emplace_back("Set-Cookie", cookie(session_cookie, token, lifetime, "Strict"));
  call.reply->respond(std::move(response));
}

void Sessions::log_out(const WebCall& call, bool is_current) const {
  auto finish = [call, empty = cookie(session_cookie, "", Duration(), "Strict")](
                    const Result<Position>& done) {
    if (!done)
      return call.refuse(done.error().code, "the session has not ended: " + done.error().message());
    HttpResponse response = json_response("{}");
    response.headers.emplace_back("Set-Cookie", empty);
    call.reply->respond(std::move(response));
  };
  const std::string token = cookie_of(call.request, session_cookie);
  const auto record = registry::valid_token(parts_.registry.state(), token, parts_.host.wall_now());
  if (!record && !is_current && registry::parse_token(token)) {
    return parts_.log.read_barrier().then(
        lifeline_.guard([this, call, finish](const Result<Position>& done) {
          done ? log_out(call, true) : finish(done);
        }));
  }
  // Other tokens are also used elsewhere.
  if (!record || (*record)->description != session_description) return finish(Position());
  const TokenRecord& session = **record;
  const std::string what = "remove token " + session.id + " of " + session.principal;
  const operators::Request request{
      .body = {}, .who = session.principal, .cancel = {}, .caller = call.caller};
  // Browsers send the cookie only to this host, so a follower appends the command itself.
  parts_.log.append(encode(ClusterCommand(RemoveToken{session.id})))
      .then(lifeline_.guard([this, request, what, finish](const Result<Position>& done) {
        if (!done) return finish(done);
        parts_.operators.record_change(request, what);
        parts_.log.read_barrier().then(finish);
      }));
}

void Sessions::redeem_link(const WebCall& call, const std::string& code) {
  if (!parts_.master.is_leading())
    return refuse_login(call, "this master does not lead; open the whole link instead");
  const ClusterState& state = parts_.registry.state();
  std::erase_if(redeemed_, [&](const std::string& id) { return !state.tokens().contains(id); });
  const auto found = registry::valid_token(state, code, parts_.host.wall_now());
  const TokenRecord* link = found ? *found : nullptr;
  if (link == nullptr || link->description != login_link_description ||
      call.request.method == "HEAD" || !redeemed_.insert(link->id).second) {
    return refuse_login(call,
                        "this link has been used, or has expired; `cluster ui` makes a new one");
  }
  OidcIdentity identity;
  identity.name = link->principal;
  for (const std::string& group : link->groups)
    identity.groups.push_back(operators::shown_name(group));
  // The log has the removal before the session, so no later leader accepts the link again.
  parts_.operators.handle(
      {.body = wire::RemoveTokenRequest{link->id},
       .who = identity.name,
       .cancel = {},
       .caller = {.name = identity.name, .from = call.sender.from, .is_trusted = true}},
      [](const wire::AdminBody&) {});
  open_session(call, identity);
}

void Sessions::begin_oidc(const WebCall& call) const {
  if (!settings_.oidc) {
    return call.refuse(Errc::unsupported,
                       "no login provider is set: start the masters with --oidc-issuer");
  }
  std::string callback = settings_.callback;
  if (callback.empty()) {
    callback = settings_.is_secure ? "https://" : "http://";
    callback.append(call.request.header("host")).append(web_api_path).append("login/callback");
  }
  // A strict cookie would not be sent when the provider sends the browser back.
  settings_.oidc->begin(
      std::move(callback), [call, login = cookie(login_cookie, place, login_time_max, "Lax")](
                               const Result<OidcStart>& begun) {
        if (!begun) return refuse_login(call, begun.error().context);
        call.reply->respond({.status = 303,
                             .headers = {{"Location", begun->url},
                                         {"Set-Cookie", with_value(login, begun->secret)},
                                         {"Cache-Control", "no-store"}}});
      });
}

void Sessions::finish_oidc(const WebCall& call) const {
  if (!settings_.oidc) return call.refuse(Errc::unsupported, "no login provider is set");
  std::string problem = call.parameter("error") + " " + call.parameter("error_description");
  settings_.oidc->finish({.state = call.parameter("state"),
                          .code = call.parameter("code"),
                          .problem = std::move(problem),
                          .secret = cookie_of(call.request, login_cookie)},
                         [&host = parts_.host, call,
                          open = lifeline_.guard([this, call](const OidcIdentity& identity) {
                            const auto fits = operators::check_provided_name(
                                parts_.registry.state(), identity.name, settings_.local_users);
                            if (!fits) return refuse_login(call, fits.error().context);
                            open_session(call, identity);
                          })](const Result<OidcIdentity>& identity) mutable {
                           if (!identity) return refuse_login(call, identity.error().context);
                           host.post([open, identity = *identity]() mutable { open(identity); });
                         });
}

void Sessions::refuse_login(const WebCall& call, const std::string& why) {
  if (!call.is_get()) return call.refuse(Errc::permission, why);
  call.reply->respond(
      {.status = 303, .headers = {{"Location", "/ui/login?problem=" + url_encoded(why)}}});
}

void Sessions::open_session(const WebCall& call, const OidcIdentity& identity) const {
  const wire::MakeTokenRequest request{
      .principal = identity.name,
      .groups = fitting_groups(identity.groups, parts_.registry.state().grants()),
      .lifetime = settings_.lifetime,
      .description = session_description};
  parts_.operators.handle(
      {.body = request,
       .who = identity.name,
       .cancel = {},
       .caller = {.name = identity.name, .from = call.caller.from, .is_trusted = true}},
      [call, session = cookie(session_cookie, place, settings_.lifetime, "Strict"),
       login = cookie(login_cookie, "", Duration(), "Lax")](const wire::AdminBody& answer) {
        const auto* made = answer.get_if<wire::TokenAnswer>();
        const auto* failure = answer.get_if<wire::Failure>();
        if (made == nullptr) {
          return refuse_login(call, failure ? failure->error.context
                                            : "this master does not lead; log in at the leader");
        }
        HttpResponse response = json_response("{}");
        if (call.is_get())
          response = {.status = 303,
                      .headers = {{"Location", "/ui/"}, {"Cache-Control", "no-store"}}};
        response.headers.emplace_back("Set-Cookie", with_value(session, made->token));
        response.headers.emplace_back("Set-Cookie", login);
        call.reply->respond(std::move(response));
      });
}

}  // namespace cluster::gateway
