// The labels with which apps tell load balancers where to publish them: marathon-lb, and that of
// DC/OS, which knows virtual addresses (VIPs).
#include <algorithm>
#include <array>
#include <charconv>

#include "adapters/marathon/conversion/conversion_parts.hpp"

namespace cluster::marathon {
namespace {

constexpr std::string_view vip_prefix = "VIP_";
constexpr std::string_view balancer_prefix = "HAPROXY_";
// The longest path comes first here, as BACKEND_WEIGHT is there to ensure.
constexpr std::array<std::string_view, 6> balancer_labels{
    "GROUP", "VHOST", "PATH", "STICKY", "REDIRECT_TO_HTTPS", "BACKEND_WEIGHT"};

std::vector<std::string> split_hosts(std::string text) {
  std::erase(text, ' ');
  std::vector<std::string> hosts;
  for (std::size_t at = 0; at < text.size();) {
    const std::size_t comma = std::min(text.find(',', at), text.size());
    if (comma > at) hosts.push_back(text.substr(at, comma - at));
    at = comma + 1;
  }
  return hosts;
}

// Returns the port in "/db:5432" or "10.1.2.3:5432"; 0: there is none.
std::uint16_t port_of_vip(std::string_view vip) {
  const std::size_t colon = vip.rfind(':');
  if (colon == vip.npos || colon == 0) return 0;
  std::uint16_t port = 0;
  const char* end = vip.data() + vip.size();
  const auto [rest, error] = std::from_chars(vip.data() + colon + 1, end, port);
  return error == std::errc() && rest == end ? port : std::uint16_t{0};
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
  const auto label = [&](const std::string& name) {
    const auto found = labels.find(std::string(balancer_prefix) + name);
    return found == labels.end() ? std::string() : found->second;
  };
  const auto is_true = [&](const std::string& name) {
    const std::string value = label(name);
    return !value.empty() && std::string_view("tTyY").find(value.front()) != std::string_view::npos;
  };
  const std::vector<PortMapping>& ports = to.stage.settings.network.ports;
  std::string begin;  // "0_": of the port that is published.
  for (std::size_t i = 0; i < ports.size(); ++i) {
    const std::string number = std::to_string(i) + "_";
    const bool has_group = !label("GROUP").empty() || !label(number + "GROUP").empty();
    const std::vector<std::string> hosts = split_hosts(label(number + "VHOST"));
    if (!has_group || hosts.empty()) continue;
    if (!begin.empty()) {
      app.note("labels", "publish several ports, of which only the first is published here");
      break;
    }
    begin = number;
    const std::string path = label(number + "PATH");
    to.settings.expose = ExposeSettings{.hosts = hosts,
                                        .path = path.empty() ? "/" : path,
                                        .port = ports[i].name,
                                        .sticky = is_true(number + "STICKY"),
                                        .https_only = is_true(number + "REDIRECT_TO_HTTPS")};
  }
  if (begin.empty()) return;
  std::string problem = problem_of(*to.settings.expose);
  if (problem.empty()) problem = problem_of_exposed_port(to.settings, to.stage);
  if (!problem.empty()) {
    to.settings.expose.reset();
    return app.note("labels", "do not publish the service: " + problem);
  }
  for (const auto& [name, value] : labels) {
    if (!name.starts_with(balancer_prefix)) continue;
    std::string_view rest = std::string_view(name).substr(balancer_prefix.size());
    if (rest.starts_with(begin)) rest.remove_prefix(begin.size());
    const bool is_known = std::ranges::find(balancer_labels, rest) != balancer_labels.end();
    if (!is_known) app.note("labels", "has " + name + ", which has no effect");
  }
}

}  // namespace cluster::marathon
