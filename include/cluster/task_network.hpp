// How an agent connects tasks that have a private network (docs/operations/task-network.md).
#pragma once

#include <cstdint>
#include <string>

namespace cluster {

struct TaskNetworkOptions {
  // The masters give the agent a subnet of this range, for tasks with the network mode `cluster`.
  // "none": such tasks get no cluster-wide address here, and run as with the mode `bridge`.
  std::string range = "10.112.0.0/12";
  std::uint32_t subnet_bits = 24;  // The subnet's prefix length, 16 to 24. 24 allows 253 tasks.
  // "vxlan", or "routes": no encapsulation towards agents that have this backend too, which must be
  // on the same link.
  std::string backend = "vxlan";
  std::uint16_t vxlan_port = 4789;
  // Not 0: WireGuard listens on this UDP port, and carries all traffic to agents outside `site`.
  std::uint16_t wireguard_port = 0;
  std::string site{};  // Empty: the machine is a site of its own.
  // The MTU of tasks with the modes `cluster` and `bridge`. 0: for `cluster` that of the machine's
  // interface minus the encapsulation, and 1500 for `bridge`.
  std::uint32_t mtu = 0;
  std::string bridge_range = "10.87.0.0/16";  // Addresses of tasks with the mode `bridge`.
  // Only without root: agents of one user and machine that name the same directory connect their
  // tasks directly. Empty: a directory inside the agent's own.
  std::string router_directory{};
  // Chooses where the operator opens published ports in a firewall with the policy `drop`. False:
  // in the input chain, and a proxy carries them. True: in the forward chain, and instances see the
  // addresses of their clients. Traffic between tasks is accepted in either case.
  bool respects_firewall = false;
};

}  // namespace cluster
