// The nftables rules that route published ports for other machines and for tasks. Unlike a proxy,
// they let an instance on the same machine see the client's address. Pure.
#pragma once

#include <string>
#include <vector>

#include "agentlib/network/proxy/flow.hpp"
#include "agentlib/network/proxy/routes.hpp"

namespace cluster::proxy {

// Returns the commands that replace the table; empty: no route needs one.
std::string published_port_rules(const std::string& table, const std::vector<PublishedRoute>&);

// True if the flow came through one of these ports, and its backend is no target any more.
bool is_stale_published_flow(const Flow&, const std::vector<PublishedRoute>&);

}  // namespace cluster::proxy
