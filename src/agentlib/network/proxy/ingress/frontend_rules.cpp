#include "agentlib/network/proxy/ingress/frontend_rules.hpp"

#include <algorithm>
#include <map>
#include <set>
#include <tuple>

#include "agentlib/network/proxy/ingress/backend_rules.hpp"
#include "api/model/route_owners.hpp"
#include "base/text/lower_case.hpp"
#include "base/text/url_encoding.hpp"

namespace cluster::proxy {
namespace {

constexpr std::uint32_t all_shares = 1'000'000;
constexpr int trusted_hops_max = 5;

// Routes match txn.path, which is the path as the most lenient server would read it.
constexpr std::string_view request_rules = R"cfg(  http-request disable-l7-retry unless METH_GET
  http-request set-var(txn.host) req.hdr(host),host_only,lower,rtrim(.)
  http-request set-var(txn.domain) var(txn.host),field(2,.,0)
  http-request set-var(txn.requested) path,bytes(0,1000)
  http-request normalize-uri path-strip-dot if { path -m sub /. }
  http-request normalize-uri path-strip-dotdot full if { path -m sub /.. }
  http-request set-var(txn.path) 'path,url_dec,concat(/),regsub("\x5c",/,g),regsub(";[^/]*",,g),regsub(//+,/,g)'
  http-request deny deny_status 400 unless { var(txn.path) -m found } || { url * }
  http-request deny deny_status 400 if { var(txn.path) -m sub /../ /./ } || { path -m sub %00 \# }
  acl proxied var(txn.proxied) -m bool
  http-request del-header x-forwarded- -m beg unless proxied
  http-request del-header forwarded unless proxied
  http-request del-header x_forwarded -m beg
  http-request del-header x-forwarded_ -m beg
  http-request del-header x_real_ip
  http-request set-header X-Forwarded-For %[var(txn.client)]
  http-request set-header X-Real-IP %[var(txn.client)]
  http-request set-header X-Forwarded-Proto %[var(txn.secure),iif(https,http)]
)cfg";

constexpr std::string_view error_backends = R"(  default_backend none
backend none
  http-request return status 404 content-type text/plain string "no service has this address\n"
backend broken
  http-request return status 503 content-type text/plain string "this route has invalid settings\n"
)";

// The client is the last address in X-Forwarded-For that is no trusted proxy.
std::string client_address_rules(const std::vector<std::string>& proxies) {
  std::string text =
      "  http-request set-var(txn.client) src\n  http-request set-var(txn.secure) ssl_fc\n";
  if (proxies.empty()) return text;
  for (const std::string& network : proxies)
    text += "  acl trusted var(txn.client) -m ip " + network + "\n";
  text +=
      "  http-request set-var(txn.proxied) bool(true) if trusted\n"
      "  http-request set-var(txn.secure) bool(true) if trusted { req.hdr(x-forwarded-proto,-1) -i "
      "https }\n"
      "  http-request set-var(txn.secure) bool(false) if trusted { req.hdr(x-forwarded-proto,-1) "
      "-i http }\n";
  for (int hop = 1; hop <= trusted_hops_max; ++hop) {
    const std::string entry = "(x-forwarded-for,-" + std::to_string(hop) + ")";
    const std::string flag = "txn.hop" + std::to_string(hop);
    // An entry that is no address ends the search, because the client may have written the next.
    text.append("  http-request set-var(")
        .append(flag)
        .append(") req.hdr")
        .append(entry)
        .append(" if trusted\n");
    const std::string condition = " if { var(" + flag + ") -m found }\n";
    text.append("  http-request set-var(txn.client) ipv4(0.0.0.0)").append(condition);
    text.append("  http-request set-var(txn.client) req.hdr_ip").append(entry).append(condition);
  }
  return text;
}

std::string certificate_rules(const IngressOptions& options) {
  std::string text;
  if (!options.acme_thumbprint.empty()) {
    text +=
        "  http-request return status 200 content-type text/plain lf-string %[path,field(4,/)]." +
        options.acme_thumbprint +
        " if { path -m reg '^/[.]well-known/acme-challenge/[-_A-Za-z0-9]+$' }\n";
  }
  for (const std::string& name : options.certified) {
    if (!is_exposed_host(name)) continue;
    text += "  http-request set-var(txn.certified) bool(true) if { var(txn." +
            (name.starts_with("*.") ? "domain) -m str " + lower_case(name.substr(2))
                                    : "host) -m str " + lower_case(name)) +
            " }\n";
  }
  return text;
}

// The most specific address comes first: that with the longest name, then with the longest path.
struct RouteAddress {
  std::string host{};  // "*.example.org"; empty: all.
  std::string path{};
  bool is_exact() const { return !host.empty() && !host.starts_with('*'); }
  auto order() const {
    return std::tuple(!is_exact(), -static_cast<int>(host.size()), -static_cast<int>(path.size()),
                      std::string_view(host), std::string_view(path));
  }
  friend bool operator<(const RouteAddress& a, const RouteAddress& b) {
    return a.order() < b.order();
  }
};
using RoutesAtAddress = std::vector<const IngressService*>;
using RoutesByAddress = std::map<RouteAddress, RoutesAtAddress>;

RoutesByAddress routes_by_address(const std::vector<IngressService>& services) {
  RoutesByAddress addresses;
  for (const IngressService& service : services) {
    const ExposeSettings& route = service.expose;
    if (route.tcp != 0) continue;
    for (const std::string& host :
         route.hosts.empty() ? std::vector<std::string>(1) : route.hosts) {
      RoutesAtAddress& routes =
          addresses[{.host = lower_case(host), .path = route_prefix(route.path)}];
      // An address has one route of each service, or else a single one that is not served.
      if (service.state != RouteState::served && !routes.empty()) continue;
      if (!routes.empty() && routes.front()->state != RouteState::served) routes.clear();
      if (routes.empty() || routes.back()->name != service.name) routes.push_back(&service);
    }
  }
  return addresses;
}

std::string condition_of(const RouteAddress& address) {
  std::string text = " if";
  if (address.host.starts_with('*'))
    text += " { var(txn.host) -m end " + address.host.substr(1) + " }";
  if (address.is_exact()) text += " { var(txn.host) -m str " + address.host + " }";
  if (address.path != "/") {
    text += " { var(txn.path) -m beg ";
    const auto is_plain = [](char c) { return (c >= '+' && c <= 'Z') || (c >= '_' && c <= 'z'); };
    for (const char c : percent_encoded(address.path, is_plain))
      text += c == '%' ? "\\x" : std::string(1, c);
    text += " }";
  }
  return text == " if" ? " if TRUE" : text;
}

// Wildcards and routes without a host get no requests for the named hosts of other owners. Appends
// an ACL for each owner that this concerns, and returns the conditions that use them.
std::map<std::string, std::string> exclude_foreign_hosts(const RoutesByAddress& addresses,
                                                         std::string& text) {
  std::map<std::string, std::set<std::string>> admitted;
  std::map<std::string, std::string> conditions;
  for (const auto& [address, routes] : addresses) {
    for (const IngressService* route : routes) {
      if (!address.is_exact()) {
        conditions[route->owner];
        continue;
      }
      admitted[address.host].insert(route->owner);
      admitted[address.host].insert(route->expose.share_with.begin(),
                                    route->expose.share_with.end());
    }
  }
  int number = 0;
  for (auto& [owner, condition] : conditions) {
    const std::string acl = "foreign" + std::to_string(++number);
    for (const auto& [host, owners] : admitted) {
      if (owners.contains(owner) || addresses.contains({.host = host, .path = "/"})) continue;
      text.append("  acl ").append(acl).append(" var(txn.host) -m str ").append(host) += '\n';
      condition = " !" + acl;
    }
  }
  return conditions;
}

std::string address_rules(const RouteAddress& address, const RoutesAtAddress& services,
                          const std::map<std::string, std::string>& exclusions) {
  const std::string condition = condition_of(address);
  std::string text;
  const auto use = [&](const IngressService& service, const std::string& also) {
    const char* error = service.state == RouteState::hidden ? "none" : "broken";
    text += "  use_backend " + (service.state == RouteState::served ? backend_of(service) : error) +
            condition + (address.is_exact() ? "" : exclusions.at(service.owner)) + also + "\n";
  };
  const auto is_ready = [](const IngressService& service) {
    return " { nbsrv(" + backend_of(service) + ") gt 0 }";
  };
  if (services.size() > 1) {
    std::uint64_t total = 0;
    for (const IngressService* one : services) {
      total += one->expose.weight;
      if (one->expose.sticky)
        use(*one, " { req.cook(" + cookie_of(*one) + ") -m found }" + is_ready(*one));
    }
    std::uint64_t reached = 0;
    for (const IngressService* one : services) {
      reached += one->expose.weight;
      if (one->expose.weight == 0) continue;
      use(*one, " { var(txn.share) -m int lt " + std::to_string(reached * all_shares / total) +
                    " }" + is_ready(*one));
    }
    for (const IngressService* one : services) use(*one, is_ready(*one));
  }
  use(*services.front(), "");
  return text;
}

}  // namespace

std::string frontend_rules(const std::vector<IngressService>& services,
                           const IngressOptions& options) {
  std::string text = client_address_rules(options.trusted_proxies);
  text += request_rules;
  text += "  http-request set-var(txn.share) rand(" + std::to_string(all_shares) + ")\n";
  text += certificate_rules(options);
  const RoutesByAddress addresses = routes_by_address(services);
  const auto exclusions = exclude_foreign_hosts(addresses, text);
  for (const auto& [address, routes] : addresses)
    text += address_rules(address, routes, exclusions);
  return text.append(error_backends);
}

}  // namespace cluster::proxy
