// The tunnels and routes from one agent to the subnets of the others. Pure.
//
// Agents that share a machine share nothing else: device names, the VXLAN id, the MAC address and
// the metrics of routes all follow from the agent's subnet.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "agentlib/network/proxy/network/network_view.hpp"

namespace cluster::proxy {

inline constexpr const char* vxlan_device_prefix = "clv";
inline constexpr const char* wireguard_device_prefix = "clw";

inline std::uint32_t vxlan_id(std::uint32_t subnet) { return subnet >> 8; }
// Peers limit their ICMP errors for each address, so probes do not share the gateway's.
inline std::uint32_t probe_source(const SubnetAddress& subnet) { return subnet.first(); }
bool is_metric_of(std::uint32_t subnet, std::uint32_t metric);
std::string route_key(const SubnetAddress& destination, std::uint32_t metric);

struct LinkPlan {
  SubnetAddress subnet{};
  std::uint32_t mtu = 0;
  std::string vxlan{};       // The arguments that create the device; empty: it is not needed.
  std::string neighbours{};  // Commands for `ip -batch`.
  std::string forwarding{};  // Commands for `bridge -batch`.
  std::string wireguard{};   // The configuration after the private key; empty: it is not needed.
  std::map<std::string, std::string> routes{};  // Arguments of `ip route replace`, by `route_key`.
  friend bool operator==(const LinkPlan&, const LinkPlan&) = default;
};

// `is_own_address` is false if the agent advertises an address that its machine does not have.
LinkPlan plan_links(const wire::NetworkRow& own, const std::vector<NetworkPeer>&, std::uint32_t mtu,
                    bool is_own_address);

// Returns the MTU of tasks on a machine whose interface has `machine_mtu`.
std::uint32_t default_task_mtu(const AgentNetwork&, std::uint32_t machine_mtu);

}  // namespace cluster::proxy
