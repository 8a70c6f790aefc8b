#include "proxy/ingress/ingress_plan.hpp"

#include <algorithm>
#include <functional>
#include <set>
#include <tuple>
#include <utility>

#include "base/task/spec_rules.hpp"
#include "base/text/lower_case.hpp"
#include "proxy/haproxy_plan.hpp"
#include "proxy/ipv4.hpp"

namespace cluster::proxy {
namespace {

constexpr std::uint32_t all_shares = 1'000'000;

// A request that was sent to an instance is repeated only if it changes nothing there.
constexpr std::string_view http_defaults = R"(defaults
  mode http
  balance leastconn
  retries 3
  option redispatch 1
  retry-on conn-failure empty-response
  option idle-close-on-response
  timeout connect 2s
  timeout http-request 10s
  timeout http-keep-alive 10s
  timeout client 5m
  timeout server 5m
  timeout tunnel 1h
)";

constexpr std::string_view http_rules = R"(  http-request disable-l7-retry unless METH_GET
  http-request set-var(txn.host) req.hdr(host),host_only,lower
  http-request set-var(txn.domain) var(txn.host),field(2,.,0)
  http-request set-var(txn.path) path,concat(/)
  http-request set-header X-Forwarded-For %[src]
  http-request set-header X-Forwarded-Proto https if { ssl_fc }
  http-request set-header X-Forwarded-Proto http unless { ssl_fc }
)";

constexpr std::string_view no_service = R"(backend none
  http-request return status 404 content-type text/plain string "no service has this address\n"
)";

// "/api" and "/api/" are the same path, and "/apis" is another one.
std::string folder_of(const std::string& path) { return path.ends_with('/') ? path : path + "/"; }

std::string backend_of(const IngressService& service) { return "service:" + service.name; }
std::string cookie_of(const IngressService& service) { return "cluster-" + service.name; }

std::string bind_place(const Endpoint& endpoint) {
  return to_string(endpoint) + (endpoint.host == "::" ? " v4v6" : "");
}

ServerSection section_of_service(const IngressService& service) {
  return {.name = backend_of(service), .targets = service.targets};
}

// The most specific address comes first: that with the longest name, then with the longest path.
struct Address {
  std::string host{};  // "*.example.org"; empty: all.
  std::string path{};
  auto order() const {
    const int kind = host.empty() ? 2 : host.starts_with('*') ? 1 : 0;
    return std::tuple(kind, -static_cast<int>(host.size()), -static_cast<int>(path.size()),
                      std::string_view(host), std::string_view(path));
  }
  friend bool operator<(const Address& a, const Address& b) { return a.order() < b.order(); }
};

std::string condition_of(const Address& address) {
  std::string text = " if";
  if (address.host.starts_with('*')) {
    text += " { var(txn.host) -m end " + address.host.substr(1) + " }";
  } else if (!address.host.empty()) {
    text += " { var(txn.host) -m str " + address.host + " }";
  }
  if (address.path != "/") text += " { var(txn.path) -m beg " + address.path + " }";
  return text == " if" ? " if TRUE" : text;
}

// Returns the rules that lead requests for one address to its services.
std::string rules_of(const Address& address, const std::vector<const IngressService*>& services) {
  const std::string condition = condition_of(address);
  std::string text;
  const auto use = [&](const IngressService& service, const std::string& also) {
    text += "  use_backend " + backend_of(service) + condition + also + "\n";
  };
  const auto is_ready = [](const IngressService& service) {
    return " { nbsrv(" + backend_of(service) + ") gt 0 }";
  };
  if (services.size() > 1) {
    std::uint64_t total = 0;
    for (const IngressService* one : services) {
      total += one->expose.weight;
      if (one->expose.sticky) {
        use(*one, " { req.cook(" + cookie_of(*one) + ") -m found }" + is_ready(*one));
      }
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

std::string http_frontend(const std::vector<IngressService>& services,
                          const IngressOptions& options) {
  std::map<Address, std::vector<const IngressService*>> addresses;
  for (const IngressService& service : services) {
    if (service.expose.tcp != 0) continue;
    std::set<std::string> hosts;
    for (const std::string& host : service.expose.hosts) hosts.insert(lower_case(host));
    if (hosts.empty()) hosts.insert("");
    for (const std::string& host : hosts) {
      addresses[{.host = host, .path = folder_of(service.expose.path)}].push_back(&service);
    }
  }
  std::string text = "frontend http\n  bind " + bind_place(options.places.http) + "\n";
  if (options.places.https) {
    text += "  bind " + bind_place(*options.places.https) + " ssl crt certs alpn h2,http/1.1\n";
  }
  text += http_rules;
  text += "  http-request set-var(txn.share) rand(" + std::to_string(all_shares) + ")\n";
  for (const std::string& name : options.certified) {
    if (!is_exposed_host(name)) continue;
    const bool is_wild = name.starts_with("*.");
    text += "  http-request set-var(txn.certified) bool(true) if { var(txn." +
            (is_wild ? "domain) -m str " + lower_case(name.substr(2))
                     : "host) -m str " + lower_case(name)) +
            " }\n";
  }
  for (const auto& [address, those] : addresses) text += rules_of(address, those);
  return text + "  default_backend none\n";
}

std::string http_backend(const IngressService& service, const IngressOptions& options) {
  const ExposeSettings& expose = service.expose;
  std::string text = "backend " + backend_of(service) + "\n";
  if (expose.https_only.value_or(options.places.https.has_value())) {
    const std::uint16_t port = options.places.https ? options.places.https->port : 443;
    text += "  http-request redirect code 308 location https://%[var(txn.host)]" +
            (port == 443 ? "" : ":" + std::to_string(port)) + "%[pathq] if !{ ssl_fc }" +
            (expose.https_only ? "" : " { var(txn.certified) -m bool }") + "\n";
  }
  if (expose.requests_max != 0) {
    text +=
        "  stick-table type ipv6 size 100k expire 10s store http_req_rate(1s)\n"
        "  http-request track-sc0 src\n"
        "  http-request deny deny_status 429 if { sc_http_req_rate(0) gt " +
        std::to_string(expose.requests_max) + " }\n";
  }
  if (!expose.auth.empty()) {
    text += "  http-request auth realm " + service.name +
            " unless { http_auth(users:" + service.name + ") }\n";
  }
  const std::string folder = folder_of(expose.path);
  if (expose.strip_path && folder != "/") {
    text += "  http-request set-path /%[path,bytes(" + std::to_string(folder.size()) + ")]\n";
  }
  if (expose.sticky) {
    // The value depends only on the instance and the key, so all entrances understand it.
    text += "  cookie " + cookie_of(service) +
            " insert indirect nocache httponly dynamic\n  dynamic-cookie-key " + service.name +
            "\n";
  }
  return text;
}

using AddServers = std::function<std::string(const IngressService&)>;

// Returns the configuration, into which `add_servers` puts the lines with the instances.
std::string text_of(const std::vector<IngressService>& services, const IngressOptions& options,
                    const AddServers& add_servers) {
  std::string text = "  # certificates " + options.certificates + "\n";
  for (const IngressService& service : services) {
    if (service.expose.auth.empty()) continue;
    text += "userlist users:" + service.name + "\n";
    for (const auto& [user, hash] : service.expose.auth) {
      text += "  user " + user + " password " + hash + "\n";
    }
  }
  text += http_defaults;
  text += http_frontend(services, options);
  text += no_service;
  for (const IngressService& service : services) {
    if (service.expose.tcp == 0) text += http_backend(service, options) + add_servers(service);
  }
  text += tcp_defaults;
  for (const IngressService& service : services) {
    if (service.expose.tcp == 0) continue;
    const Endpoint place{.host = options.places.http.host, .port = service.expose.tcp};
    text += "frontend tcp:" + std::to_string(place.port) + "\n  bind " + bind_place(place) +
            "\n  default_backend " + backend_of(service) + "\nbackend " + backend_of(service) +
            "\n" + add_servers(service);
  }
  return text;
}

std::string frame_of(const std::vector<IngressService>& services, const IngressOptions& options) {
  return text_of(services, options, [](const IngressService&) { return std::string(); });
}

std::string problem_of_service(const IngressService& service, const IngressPlaces& places,
                               std::map<std::uint16_t, std::string>& owners) {
  // An entrance may be older than the master that has accepted the settings.
  if (!rules::is_id(service.name)) return "its name is none that a service may have";
  if (std::string problem = problem_of(service.expose); !problem.empty()) return problem;
  const std::uint16_t port = service.expose.tcp;
  if (port == 0) return {};
  const std::string place = "expose.tcp is " + std::to_string(port) + ", ";
  if (port < places.tcp_first || port > places.tcp_last) {
    return place + "and this entrance allows " + std::to_string(places.tcp_first) + "-" +
           std::to_string(places.tcp_last) + " (--tcp)";
  }
  if (port == places.http.port || (places.https && port == places.https->port)) {
    return place + "where this entrance takes HTTP";
  }
  const auto [owner, is_new] = owners.emplace(port, service.name);
  return is_new ? "" : place + "which belongs to service " + owner->second;
}

}  // namespace

IngressServices choose_services(const wire::InstanceRows& instances, const IngressPlaces& places) {
  std::map<std::string, std::vector<Target>> targets;
  for (const wire::InstanceRow& row : instances.rows) {
    if (!row.is_ready || !is_address(row.address)) continue;
    for (const wire::InstancePort& port : row.ports) {
      if (!port.is_exposed) continue;
      targets[row.service].push_back({.address = row.address, .port = port.port});
    }
  }
  IngressServices result;
  std::map<std::uint16_t, std::string> owners;  // Names the service of each TCP port.
  for (const wire::ExposedService& one : instances.exposed) {
    IngressService service{
        .name = one.service, .expose = one.expose, .targets = std::move(targets[one.service])};
    std::ranges::sort(service.targets);
    if (std::string problem = problem_of_service(service, places, owners); !problem.empty()) {
      result.refused[service.name] = std::move(problem);
    } else {
      result.published.push_back(std::move(service));
    }
  }
  return result;
}

std::string IngressPlan::configure(const std::vector<IngressService>& services,
                                   const IngressOptions& options, const std::string& id) {
  frame_ = frame_of(services, options);
  slots_ = {};
  return global_section(20'000, options.is_root, id) +
         text_of(services, options, [this](const IngressService& service) {
           return slots_.add(section_of_service(service));
         });
}

std::optional<std::string> IngressPlan::change(const std::vector<IngressService>& services,
                                               const IngressOptions& options) {
  if (frame_of(services, options) != frame_) return {};
  std::vector<ServerSection> sections;
  for (const IngressService& service : services) sections.push_back(section_of_service(service));
  return slots_.change(sections);
}

std::string IngressPlan::change_known(const std::vector<IngressService>& services) {
  std::string commands;
  for (const IngressService& service : services) {
    const ServerSection section = section_of_service(service);
    if (slots_.contains(section.name)) commands += slots_.change({section}).value_or("");
  }
  return commands;
}

}  // namespace cluster::proxy
