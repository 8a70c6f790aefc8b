#include "agentlib/network/proxy/network/link_plan.hpp"

#include <fmt/format.h>

#include "agentlib/network/task_link.hpp"

namespace cluster::proxy {
namespace {

constexpr std::uint32_t fallback_metric = 1u << 24;  // It is above all VXLAN ids.

std::string vxlan_mac(std::uint32_t subnet) {
  return fmt::format("02:63:{:02x}:{:02x}:{:02x}:00", subnet >> 24, subnet >> 16 & 255,
                     subnet >> 8 & 255);
}

}  // namespace

bool is_metric_of(std::uint32_t subnet, std::uint32_t metric) {
  return (metric & ~fallback_metric) == vxlan_id(subnet);
}

std::string route_key(const SubnetAddress& destination, std::uint32_t metric) {
  return destination.text() + " metric " + std::to_string(metric);
}

LinkPlan plan_links(const wire::NetworkRow& own, const std::vector<NetworkPeer>& peers,
                    std::uint32_t mtu, bool is_own_address) {
  const AgentNetwork& here = own.network;
  const std::string vxlan = agentlib::device_name(vxlan_device_prefix, here.subnet);
  LinkPlan plan{.subnet = subnet_of(here), .mtu = mtu};
  for (const NetworkPeer& peer : peers) {
    const AgentNetwork& there = peer.row->network;
    const SubnetAddress subnet = subnet_of(there);
    // Without this, packets would take the default route while a tunnel is missing.
    const std::string fallback = route_key(subnet, fallback_metric + vxlan_id(here.subnet));
    plan.routes[fallback] = "unreachable " + fallback;
    std::string way;
    switch (peer.path) {
      case PeerPath::same_machine:
      case PeerPath::none: continue;
      case PeerPath::routed: way = "via " + peer.row->machine; break;
      case PeerPath::vxlan: {
        const std::string hop = task_address_text(subnet.gateway());
        const std::string mac = vxlan_mac(there.subnet);
        way = fmt::format("via {} dev {} onlink", hop, vxlan);
        plan.neighbours +=
            fmt::format("neighbour replace {} lladdr {} dev {} nud permanent\n", hop, mac, vxlan);
        plan.forwarding += fmt::format("fdb replace {} dev {} dst {} port {} vni {}\n", mac, vxlan,
                                       peer.row->machine, there.vxlan_port, vxlan_id(there.subnet));
        break;
      }
      case PeerPath::wireguard:
        way = "dev " + agentlib::device_name(wireguard_device_prefix, here.subnet);
        plan.wireguard += fmt::format("[Peer]\nPublicKey = {}\nEndpoint = {}:{}\nAllowedIPs = {}\n",
                                      there.wireguard_key, peer.row->machine, there.wireguard_port,
                                      subnet.text());
        break;
    }
    const std::string key = route_key(subnet, vxlan_id(here.subnet));
    plan.routes[key] =
        fmt::format("{} {} src {}", key, way, task_address_text(plan.subnet.gateway()));
  }
  if (!plan.wireguard.empty()) {
    plan.wireguard.insert(0, fmt::format("ListenPort = {}\n", here.wireguard_port));
  }
  if (!plan.forwarding.empty()) {
    plan.vxlan = fmt::format("address {} type vxlan id {} dstport {} nolearning",
                             vxlan_mac(here.subnet), vxlan_id(here.subnet), here.vxlan_port);
    if (is_own_address) plan.vxlan += " local " + own.machine;
  }
  return plan;
}

// An agent with the backend `routes` uses VXLAN towards other sites, which may join at any time.
std::uint32_t default_task_mtu(const AgentNetwork& network, std::uint32_t machine_mtu) {
  constexpr std::uint32_t vxlan_overhead = 50;
  constexpr std::uint32_t wireguard_overhead = 80;
  return machine_mtu - (network.wireguard_port != 0 ? wireguard_overhead : vxlan_overhead);
}

}  // namespace cluster::proxy
