// Finds out whether a node could start, without opening it.
#include <fmt/format.h>

#include <optional>

#include "agentlib/agent_setup.hpp"
#include "agentlib/complete_agent.hpp"
#include "agentlib/limits/machine.hpp"
#include "agentlib/network/dns/server.hpp"
#include "base/task/spec_rules.hpp"
#include "cluster/ingress.hpp"
#include "cluster/text.hpp"
#include "node/features/all/settings/setting_row.hpp"
#include "node/features/network/network_parts.hpp"
#include "runtime/net/socket.hpp"

namespace cluster {
namespace {

Result<void> check_configured_agent(const AgentOptions& agent) {
  if (auto valid = agentlib::check_options(agent, agentlib::all_agent_modules()); !valid)
    return valid;
  if (const auto found = agentlib::find_supervisor(agent.supervisor); !found && !agent.launcher)
    return node::wrong_setting("supervisor", found.error().context);
  std::size_t texts = agent.hostname.size() + agent.advertise.host.size();
  for (const auto& [name, value] : agent.attributes) texts += name.size() + value.size();
  const std::string problem =
      rules::problem_of_agent("agent", agentlib::resources_of(agent, {}), texts);
  if (!problem.empty()) return node::wrong_settings(problem);
  return {};
}

bool listeners_collide(const Endpoint& one, const Endpoint& other) {
  return one.port != 0 && one.port == other.port &&
         (one.host == other.host || is_wildcard_host(one.host) || is_wildcard_host(other.host));
}

}  // namespace

Result<void> ConfiguredNode::check() const {
  if (!node.agent) return {};
  if (auto valid = node::check_service_addresses(node.service_addresses); !valid) return valid;
  return check_configured_agent(*node.agent);
}

Result<void> ConfiguredNode::check_ports(const std::set<std::uint16_t>& own_ports) const {
  const auto may_be_taken = [this](const Endpoint& address) {
    const auto is_there = [&](const auto& one) { return one && one->listen == address; };
    if (is_there(http)) return http->may_be_taken;
    return is_there(agent_http) && agent_http->may_be_taken;
  };
  for (const auto& [setting, address] : listeners) {
    for (const auto& [other, its_address] : listeners) {
      if (other == setting || !listeners_collide(address, its_address)) continue;
      return node::wrong_settings(
          fmt::format("the port {} is used twice; change {}, or {}", address.port, setting, other));
    }
    Endpoint tried = address;
    if (own_ports.contains(tried.port)) tried.port = 0;
    std::optional<Error> failure;
    if (address == dns) {  // It also needs UDP.
      if (const auto server = dns::DnsServer::start(tried); !server) failure = server.error();
    } else if (const auto socket = net::open_listener(tried); !socket) {
      failure = socket.error();
    }
    if (failure && failure->code == Errc::address_in_use && may_be_taken(address)) continue;
    if (failure) return Error{failure->code, failure->context + "; change " + setting};
  }
  const auto checked = node.ingress ? Ingress::check(*node.ingress) : Result<void>();
  if (!checked) return Error{checked.error().code, "--ingress: " + checked.error().context};
  return {};
}

}  // namespace cluster
