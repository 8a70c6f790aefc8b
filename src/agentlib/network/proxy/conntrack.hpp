// Reads and removes the kernel's conntrack entries through netlink. It needs CAP_NET_ADMIN.
#pragma once

#include <cstdint>
#include <functional>

#include "agentlib/network/proxy/flow.hpp"

namespace cluster::proxy {

enum class FlowSelection : std::uint8_t { all, unanswered };

// Calls `is_stale` for the IPv4 flows, and removes those for which it returns true. Their next
// packet passes the NAT rules again. Kernels before 5.15 ignore the selection. `netfilter` is a
// netlink socket of another network namespace, or -1.
void sweep_flows(FlowSelection, const std::function<bool(const Flow&)>& is_stale,
                 int netfilter = -1);

// Raises the time for which the kernel tracks a half-closed connection from a minute to an hour,
// as kube-proxy does. After it, NAT would not translate the response.
void keep_half_closed_flows();

}  // namespace cluster::proxy
