// An agent's part of the task network (docs/operations/task-network.md). Addresses are IPv4, in
// host byte order.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <functional>
#include "cluster/fields.hpp"
#include "cluster/task.hpp"

namespace cluster {

struct AgentNetwork {
  // An agent registers with the subnet that it prefers, and its record has the one that it got.
  // 0: none.
  std::uint32_t subnet = 0;
  std::uint32_t subnet_bits = 0;  // 0: the agent is not on the task network.
  std::uint32_t range_bits = 0;   // Subnets that share this prefix with `subnet` would do as well.
  std::uint16_t vxlan_port = 0;
  bool uses_routes = false;
  std::uint16_t wireguard_port = 0;  // 0: it has no WireGuard.
  std::string wireguard_key{};       // The public one, in Base64.
  std::string site{};

  CLUSTER_FIELDS(subnet, subnet_bits, range_bits, vxlan_port, uses_routes, wireguard_port,
                 wireguard_key, site)
  friend bool operator==(const AgentNetwork&, const AgentNetwork&) = default;
};

// The site of an agent without root is this prefix and the id of its router. Its tasks' addresses
// work only within that site, and all other clients use mapped ports.
inline constexpr std::string_view local_site_prefix = "rootless-router:";
inline bool is_local_network(const AgentNetwork& network) {
  return network.site.starts_with(local_site_prefix);
}
// True if tasks of the two agents can use each other's addresses.
inline bool are_connected(const AgentNetwork& one, const AgentNetwork& other) {
  return one.site == other.site || (!is_local_network(one) && !is_local_network(other));
}

inline constexpr std::uint32_t subnet_bits_min = 16;
inline constexpr std::uint32_t subnet_bits_max = 24;  // The first 24 bits are the agent's VXLAN id.
inline constexpr std::uint32_t range_bits_min = 8;

// The job scheduler puts a task's address into this label of its spec: "10.112.7.5/24".
inline constexpr const char* task_address_label = "cluster.address";

// Returns what is wrong with a description that another process has sent; empty if nothing is.
std::string problem_of(const AgentNetwork&);

// An address with the prefix length of its subnet, at least 1.
struct SubnetAddress {
  std::uint32_t address = 0;
  std::uint32_t bits = 32;

  std::uint32_t size() const { return std::uint32_t{1} << (32 - bits); }
  std::uint32_t first() const { return address & ~(size() - 1); }
  std::uint32_t last() const { return address | (size() - 1); }
  std::uint32_t gateway() const { return first() + 1; }
  bool is_for_task(std::uint32_t one) const { return one > gateway() && one < last(); }
  bool overlaps(const SubnetAddress& other) const {
    return first() <= other.last() && other.first() <= last();
  }
  std::string text() const;  // "10.112.7.5/24"
  friend bool operator==(const SubnetAddress&, const SubnetAddress&) = default;
};
std::optional<SubnetAddress> parse_subnet_address(std::string_view);

inline SubnetAddress subnet_of(const AgentNetwork& network) {
  return {.address = network.subnet, .bits = network.subnet_bits};
}

// Returns the first subnet of the range, from `wanted.subnet` on and wrapping around, that overlaps
// nothing in `taken`; 0 if there is none.
std::uint32_t first_free_subnet(const AgentNetwork& wanted,
                                const std::vector<SubnetAddress>& taken);
// The same with a function that returns a taken subnet that overlaps the given one, if any.
using SubnetOverlapSearch = std::function<std::optional<SubnetAddress>(const SubnetAddress&)>;
std::uint32_t search_free_subnet(const AgentNetwork& wanted, const SubnetOverlapSearch&);

// None: the task is not on the task network.
std::optional<SubnetAddress> address_of_task(const TaskSpec&);

// Returns "10.112.7.5", or an empty text for 0.
std::string task_address_text(std::uint32_t address);

}  // namespace cluster
