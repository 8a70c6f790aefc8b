#include "agentlib/network/proxy/ingress/backend_rules.hpp"

#include <algorithm>
#include <chrono>

#include "api/model/password_cost.hpp"
#include "base/bytes/sha256.hpp"

namespace cluster::proxy {
namespace {

// A service may use this much processor time in each second for checking new passwords.
constexpr std::chrono::milliseconds hashing_budget{130};
// HAProxy itself checks hashes up to bcrypt with cost 10.
constexpr std::chrono::milliseconds inline_hashing_max{70};
// A call to the `PasswordChecker` counts as this much of the budget.
constexpr std::chrono::milliseconds checker_call_cost{5};

bool is_slow_hash(const std::string& hash) {
  const auto cost = password_cost(hash);
  return !cost || *cost > inline_hashing_max;
}

std::string allowed_clients_acl(const ExposeSettings& route, const std::string& address) {
  std::string text;
  for (const std::string& network : route.allow_addresses)
    text.append("  acl allowed ").append(address).append(" -m ip ").append(network) += '\n';
  return text;
}

std::string user_list(const IngressService& service) {
  if (service.expose.auth.empty()) return {};
  std::string text = "userlist " + backend_of(service) + "\n";
  for (const auto& [user, hash] : service.expose.auth) {
    if (!is_slow_hash(hash))
      text.append("  user ").append(user).append(" password ").append(hash) += '\n';
  }
  return text;
}

// Adds accepted users to the ACL `known`. Rejected ones go on to the user list, which lacks them.
std::string slow_login_rules(const IngressService& service) {
  if (!needs_password_checker(service)) return {};
  std::string text;
  for (const auto& [user, hash] : service.expose.auth) {
    if (!is_slow_hash(hash)) continue;
    text.append("  http-request set-var-fmt(txn.hash) ").append(hash);
    text.append(" if !known { http_auth_user -m str -- ").append(user).append(" }\n");
  }
  return text + "  http-request lua.check_password " + service.name +
         " if { var(txn.hash) -m found }\n"
         "  acl known var(txn.verdict) -m int 200\n"
         "  http-request deny deny_status 429 if { var(txn.verdict) -m int 429 }\n"
         "  http-request deny deny_status 503 if { var(txn.verdict) -m int 503 }\n";
}

// Hashing blocks a thread that all sites share. So accepted credentials are cached until the next
// reload, and other attempts have a budget, of which one client gets half.
std::string login_rules(const IngressService& service) {
  std::chrono::milliseconds cost{1};
  for (const auto& [user, hash] : service.expose.auth)
    cost = std::max(cost, is_slow_hash(hash) ? checker_call_cost : *password_cost(hash));
  const auto attempts = 5 * hashing_budget / cost;  // The counters span five seconds.
  const std::string backend = backend_of(service);
  const std::string challenge = "  http-request auth realm " + service.name;
  return challenge +
         " unless { req.fhdr_cnt(authorization) eq 1 } { req.fhdr(authorization),length le 400 }\n"
         "  http-request set-var(txn.login) req.fhdr(authorization),concat(/" +
         backend +
         "),sha2\n"
         "  acl known var(txn.login),in_table(logins) -m bool\n"
         "  http-request deny deny_status 429 if !known { sc_gpc0_rate(0) ge " +
         std::to_string(attempts / 2) +
         " }\n"
         "  http-request track-sc1 str(" +
         service.name +
         ") table hashing if !known\n"
         "  http-request deny deny_status 429 if !known { sc_gpc0_rate(1) ge " +
         std::to_string(attempts) +
         " }\n"
         "  http-request sc-inc-gpc0(0) if !known\n"
         "  http-request sc-inc-gpc0(1) if !known\n" +
         slow_login_rules(service) + challenge + " if !known !{ http_auth(" + backend +
         ") }\n"
         "  http-request track-sc2 var(txn.login) table logins\n";
}

std::string path_rules(const ExposeSettings& route) {
  std::string path = route.path;
  if (path.ends_with('/')) path.pop_back();
  if (path.empty()) return {};
  // "//api" and "/%61pi" match the route, but the service may read them in another way.
  std::string text =
      "  http-request deny deny_status 400 unless { path,concat(/) -m beg " + path + "/ }\n";
  if (!route.strip_path) return text;
  const std::string size = std::to_string(path.size());
  return text + "  http-request redirect code 308 location %[path]/%[pathq,bytes(" + size +
         ")] if METH_GET { path " + path +
         " } !{ req.hdr(upgrade) -m found }\n"
         "  http-request set-header X-Forwarded-Prefix %[path,bytes(0," +
         size +
         ")]\n"
         "  http-request set-path /%[path,bytes(" +
         std::to_string(path.size() + 1) + ")]\n";
}

std::string protocol_rules(const ExposeSettings& route) {
  if (route.protocol == IngressProtocol::http) return {};
  if (route.protocol == IngressProtocol::grpc) return "  default-server proto h2\n";
  return "  default-server ssl no-check-ssl alpn " +
         std::string(route.protocol == IngressProtocol::grpcs ? "h2" : "http/1.1") +
         (route.tls_name.empty() ? " sni var(txn.host)" : " sni str(" + route.tls_name + ")") +
         (route.tls_ca.empty() ? " verify none\n"
                               : " verify required ca-file ca/" + ca_file_of(route) + "\n");
}

}  // namespace

const std::string_view login_tables = R"(backend logins
  stick-table type binary len 32 size 100k expire 10m
backend hashing
  stick-table type string len 320 size 100k expire 10s store gpc0,gpc0_rate(5s)
)";

std::string backend_of(const IngressService& service) {
  std::string name = service.name;
  std::ranges::replace(name, '~', ':');
  return "service" + (service.index == 0 ? "" : std::to_string(service.index + 1)) + ":" + name;
}

std::string cookie_of(const IngressService& service) {
  return "cluster" + (service.index == 0 ? "" : std::to_string(service.index + 1)) + "-" +
         service.name;
}

std::string ca_file_of(const ExposeSettings& route) { return sha256_hex(route.tls_ca) + ".pem"; }

bool needs_password_checker(const IngressService& service) {
  return service.state == RouteState::served &&
         std::ranges::any_of(service.expose.auth,
                             [](const auto& user) { return is_slow_hash(user.second); });
}

std::string http_backend(const IngressService& service, const IngressPlaces& places) {
  const ExposeSettings& route = service.expose;
  std::string text = user_list(service) + "backend " + backend_of(service) + "\n";
  // A service that hangs must not hold the last connections.
  text += "  http-request deny deny_status 503 if { fe_conn(http) gt 15000 } { be_conn gt 1000 }\n";
  if (!route.allow_addresses.empty())
    text += allowed_clients_acl(route, "var(txn.client)") + "  http-request deny unless allowed\n";
  if (route.https_only.value_or(places.https.has_value())) {
    const std::uint16_t port = places.https ? places.https->port : 443;
    const auto redirect = [&](const std::string& at, const char* also) {
      text += "  http-request redirect code 308 location https://%[var(txn.host)]" + at +
              "%[pathq] if !{ var(txn.secure) -m bool }" + also +
              (route.https_only ? "\n" : " { var(txn.certified) -m bool }\n");
    };
    // The clients of a proxy do not know the ports of this machine.
    if (port != 443) redirect("", " { var(txn.proxied) -m bool }");
    redirect(port == 443 ? "" : ":" + std::to_string(port), "");
  }
  if (route.requests_max != 0 || !route.auth.empty()) {
    text +=
        "  stick-table type ipv6 size 100k expire 10s store http_req_rate(1s),gpc0,gpc0_rate(5s)\n"
        "  http-request track-sc0 var(txn.client)\n";
  }
  if (route.requests_max != 0) {
    text += "  http-request deny deny_status 429 if { sc_http_req_rate(0) gt " +
            std::to_string(route.requests_max) + " }\n";
  }
  if (!route.auth.empty()) text += login_rules(service);
  text += path_rules(route);
  if (route.sticky) {
    // The value depends only on the instance and the key, so all ingresses understand it.
    text += "  cookie " + cookie_of(service) +
            " insert indirect nocache httponly dynamic\n  dynamic-cookie-key " + service.name +
            "\n";
  }
  return text + protocol_rules(route);
}

std::string tcp_backend(const IngressService& service) {
  std::string text = "backend " + backend_of(service) + "\n";
  if (service.expose.allow_addresses.empty()) return text;
  return text + allowed_clients_acl(service.expose, "src") +
         "  tcp-request content reject unless allowed\n";
}

}  // namespace cluster::proxy
