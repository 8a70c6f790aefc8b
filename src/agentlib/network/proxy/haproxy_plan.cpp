#include "agentlib/network/proxy/haproxy_plan.hpp"

#include "agentlib/guard/guard_records.hpp"
#include "cluster/project_names.hpp"

namespace cluster::proxy {
namespace {

ServerSection section_of(const Listener& listener) {
  std::string name = listener.route.service;
  const std::size_t separator = name.find(project_separator);
  if (separator != name.npos) name[separator] = ':';  // HAProxy allows no tilde in names.
  return {.name = name + ":" + std::to_string(listener.route.port),
          .targets = listener.route.targets};
}

std::string place_to_listen(const Listener& listener) {
  return listener.address + ":" + std::to_string(listener.port);
}

}  // namespace

// Databases keep connections that say nothing for days, so only a dead peer ends them.
const std::string_view tcp_defaults = R"(defaults
  mode tcp
  balance leastconn
  retries 3
  option redispatch 1
  option clitcpka
  option srvtcpka
  timeout connect 2s
  timeout client 24d
  timeout server 24d
  timeout client-fin 1h
  timeout server-fin 1h
)";

std::string global_section(int connections_max, bool is_root, const std::string& id,
                           unsigned group) {
  return "global\n  maxconn " + std::to_string(connections_max) +
         "\n  no strict-limits\n  noreuseport\n" +
         (is_root ? "  uid 65534\n  gid " + std::to_string(group) + "\n" : "") +
         "  stats socket unix@control.sock mode 600 level admin\n  description " + id + "\n";
}

// Linux sets v6only on a socket with one IPv6 address. A reload takes over only sockets whose
// options match.
std::string bind_options(std::string_view address) {
  if (address == "::") return " v4v6";
  return address.find(':') == std::string_view::npos ? "" : " v6only";
}

std::string HaproxyPlan::configure(const std::vector<Listener>& listeners,
                                   const HaproxyOptions& options) {
  std::string text = global_section(8000, options.is_root, options.id, agentlib::proxy_group) +
                     std::string(tcp_defaults);
  if (!options.mark.empty()) {
    text += "frontend mark\n  bind " + options.mark + "\n  tcp-request connection reject\n";
  }
  slots_ = {};
  places_.clear();
  for (const Listener& listener : listeners) {
    const ServerSection section = section_of(listener);
    const std::string& place = places_[section.name] = place_to_listen(listener);
    text += "listen " + section.name + "\n  bind " + place + bind_options(listener.address) + "\n" +
            slots_.add(section);
  }
  return text;
}

std::optional<std::string> HaproxyPlan::change(const std::vector<Listener>& listeners) {
  std::vector<ServerSection> sections;
  for (const Listener& listener : listeners) {
    sections.push_back(section_of(listener));
    const auto known = places_.find(sections.back().name);
    if (known == places_.end() || known->second != place_to_listen(listener)) return {};
  }
  return slots_.change(sections);
}

}  // namespace cluster::proxy
