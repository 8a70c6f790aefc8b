// The labels with which apps tell load balancers where to publish them: marathon-lb, and that of
// DC/OS, which knows virtual addresses (VIPs).
#include <algorithm>
#include <array>

#include "adapters/marathon/conversion/conversion_parts.hpp"
#include "api/model/service.hpp"
#include "base/text/lower_case.hpp"
#include "base/text/parse.hpp"

namespace cluster::marathon {
namespace {

constexpr std::string_view vip_prefix = "VIP_";
constexpr std::string_view balancer_prefix = "HAPROXY_";
// The longest path comes first here, as BACKEND_WEIGHT is there to ensure.
constexpr std::array<std::string_view, 10> balancer_labels{"GROUP",
                                                           "VHOST",
                                                           "PATH",
                                                           "STICKY",
                                                           "REDIRECT_TO_HTTPS",
                                                           "BACKEND_WEIGHT",
                                                           "AUTH",
                                                           "BACKEND_NETWORK_ALLOWED_ACL",
                                                           "ENABLED",
                                                           "HTTP_BACKEND_PROXYPASS_PATH"};
// Other labels replace parts of HAProxy's configuration. With these words they may restrict access.
constexpr std::array<std::string_view, 10> restricting_words{
    "auth",  "deny", "reject",          "tarpit", "silent-drop",
    "block", "acl",  "verify required", "bind ",  "bind_addr"};

std::vector<std::string> label_items(std::string_view text) {
  return split<std::string>(text, " ,", EmptyFields::drop);
}

// Returns the port in "/db:5432" or "10.1.2.3:5432"; 0: there is none.
std::uint16_t port_of_vip(std::string_view vip) {
  const std::size_t colon = vip.rfind(':');
  if (colon == vip.npos || colon == 0) return 0;
  return to_number<std::uint16_t>(vip.substr(colon + 1)).value_or(0);
}

using BalancerLabels = std::map<std::string, std::string>;

// Returns the labels of one port without their prefix, and the app's group unless it has its own.
BalancerLabels labels_of_port(const BalancerLabels& labels, const std::string& prefix) {
  BalancerLabels own;
  for (const auto& [name, value] : labels) {
    if (name.starts_with(prefix)) own[name.substr(prefix.size())] = value;
    if (name == "HAPROXY_GROUP") own.emplace("GROUP", value);
  }
  return own;
}

bool is_true_label(const std::string& value) { return value.find_first_of("tTyY") == 0; }

// Returns the first label that may protect the port and is not converted, or "".
std::string unconverted_protection(const BalancerLabels& labels) {
  for (const auto& [name, value] : labels) {
    if (std::ranges::count(balancer_labels, name) > 0 || value == "0.0.0.0" || value == "*")
      continue;
    const std::string text = lower_case(name) + "=" + lower_case(value);
    if (std::ranges::any_of(restricting_words, [&](std::string_view word) {
          return text.find(word) != std::string::npos;
        }))
      return name;
  }
  return {};
}

ExposeSettings route_of_labels(BalancerLabels labels, const PortMapping& port) {
  ExposeSettings route{.hosts = label_items(labels["VHOST"]),
                       .path = labels["PATH"].empty() ? "/" : labels["PATH"],
                       .port = port.name,
                       .strip_path = !labels["PATH"].empty() &&
                                     labels["HTTP_BACKEND_PROXYPASS_PATH"] == labels["PATH"],
                       .sticky = is_true_label(labels["STICKY"]),
                       .https_only = is_true_label(labels["REDIRECT_TO_HTTPS"]),
                       .groups = label_items(labels["GROUP"]),
                       .allow_addresses = label_items(labels["BACKEND_NETWORK_ALLOWED_ACL"])};
  // marathon-lb's public instance serves "external".
  for (std::string& group : route.groups) {
    if (group == "external" || group == "*") group = "default";
  }
  if (route.groups == ingress_groups({})) route.groups.clear();
  if (const std::string& auth = labels["AUTH"]; !auth.empty()) {  // "REALM:USER:HASH"
    const std::string login = auth.substr(auth.find(':') + 1);
    route.auth[login.substr(0, login.find(':'))] = login.substr(login.find(':') + 1);
  }
  return route;
}

}  // namespace

void read_client_port(ObjectReader& port, std::uint32_t service_port, Conversion& to) {
  PortMapping& mapping = to.stage.settings.network.ports.back();
  std::uint32_t number = to.assigned_ports.contains(service_port) ? 0 : service_port;
  const std::string host =
      to.service + (to.service.find('.') == std::string::npos ? "" : ".cluster");
  bool has_vip = false;
  for (const auto& [name, vip] : port.map("labels")) {
    const std::uint16_t its = port_of_vip(vip);
    if (!name.starts_with(vip_prefix)) {
      port.note("labels", "has " + name + ", which has no effect");
    } else if (its == 0) {
      port.note("labels", "has no port in " + name + "; write it as in \"/db:5432\"");
    } else if (std::exchange(has_vip, true)) {
      port.note("labels", "has " + name + ", but a port has one VIP here, which is the first");
    } else {
      if (number != 0 && number != its) {
        port.findings().push_back({.place = port.place(),
                                   .what = "has the service port " + std::to_string(number) +
                                           ", which is not routed; clients use the port of the VIP",
                                   .kind = FindingKind::overridden});
      }
      number = its;
      std::string_view called = std::string_view(vip).substr(0, vip.rfind(':'));
      if (called.starts_with('/')) called.remove_prefix(1);
      if (called == host) continue;
      port.note("labels", "has " + name + " for " + std::string(called) + "; clients use " + host +
                              ":" + std::to_string(its));
    }
  }
  if (number != mapping.port) mapping.service_port = static_cast<std::uint16_t>(number);
}

void read_published(ObjectReader& app, const std::map<std::string, std::string>& labels,
                    Conversion& to) {
  const std::vector<PortMapping>& ports = to.stage.settings.network.ports;
  BalancerLabels unused = labels;
  std::string problem;
  for (std::size_t i = 0; i < ports.size(); ++i) {
    const std::string prefix = std::string(balancer_prefix) + std::to_string(i) + "_";
    BalancerLabels own = labels_of_port(labels, prefix);
    if (own.contains("ENABLED") && !is_true_label(own["ENABLED"])) continue;
    const ExposeSettings route = route_of_labels(own, ports[i]);
    if (own["GROUP"].empty() || route.hosts.empty()) continue;
    add_ingress_route(to.settings, route);
    if (const std::string name = unconverted_protection(own); !name.empty()) {
      problem = prefix + name + " may restrict access, and cannot be converted";
    }
    for (const std::string_view name : balancer_labels) {
      if (route.strip_path || name != "HTTP_BACKEND_PROXYPASS_PATH")
        unused.erase(prefix + std::string(name));
    }
    if (!have_common_group(route.groups, {})) {
      app.note("labels", "publish port " + std::to_string(i) +
                             " only at `cluster ingress --group " + route.groups.front() + "`");
    }
  }
  if (!to.settings.expose) return;
  if (problem.empty()) problem = problem_of_routes(to.settings);
  if (problem.empty()) problem = problem_of_exposed_port(to.settings, to.stage);
  if (!problem.empty()) {
    to.settings.expose.reset();
    to.settings.more_routes.clear();
    // Marathon accepts any label, so its API must not refuse the app. An import does stop.
    app.findings().push_back({.place = app.place_of("labels"),
                              .what = "do not publish the service: " + problem,
                              .is_refusal = false,
                              .is_fatal = true});
    return;
  }
  unused.erase("HAPROXY_GROUP");
  for (const auto& [name, value] : unused) {
    if (name.starts_with(balancer_prefix))
      app.note("labels", "has " + name + ", which has no effect");
  }
}

}  // namespace cluster::marathon
