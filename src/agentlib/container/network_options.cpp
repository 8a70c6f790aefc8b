#include "agentlib/container/network_options.hpp"

#include <algorithm>

#include "cluster/text.hpp"

namespace cluster::agentlib {

std::optional<SubnetAddress> parse_network_range(const std::string& text) {
  const auto range = parse_subnet_address(text);
  return range && range->first() == range->address ? range : std::nullopt;
}

std::string problem_of_bridge_options(const TaskNetworkOptions& options) {
  const auto bridge = parse_network_range(options.bridge_range);
  if (!bridge || bridge->bits > 30) {
    return "the bridge's range is \"" + options.bridge_range +
           "\"; write a block such as 10.87.0.0/16";
  }
  if (options.mtu != 0 && (options.mtu < 576 || options.mtu > 65000)) {
    return "the MTU of tasks is " + std::to_string(options.mtu) + "; write 576 to 65000";
  }
  return {};
}

std::string mapped_ports_address(const AgentOptions& options) {
  if (!options.advertise.host.empty() || !parse_subnet_address(options.listen.host + "/32"))
    return {};
  // With the default, the agent advertises the address from which it reaches remote masters.
  const bool is_local =
      !options.masters.empty() && std::ranges::all_of(options.masters, [](const Endpoint& master) {
        return is_loopback(master);
      });
  return is_local || options.listen != AgentOptions().listen ? options.listen.host : std::string();
}

}  // namespace cluster::agentlib
