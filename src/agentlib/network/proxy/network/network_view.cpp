#include "agentlib/network/proxy/network/network_view.hpp"

#include <utility>

#include "agentlib/network/proxy/ipv4.hpp"

namespace cluster::proxy {
namespace {

// Both ends must come to the same result.
NetworkPeer peer_for(const wire::NetworkRow& own, const wire::NetworkRow& other,
                     const std::set<std::string>& local) {
  if (other.machine == own.machine || other.machine.starts_with("127.") ||
      local.contains(other.machine)) {
    return {.row = &other, .path = PeerPath::same_machine};
  }
  if (!parse_ipv4(other.machine)) {
    return {.row = &other, .problem = "it has no IPv4 address; start it with --advertise"};
  }
  const AgentNetwork& here = own.network;
  const AgentNetwork& there = other.network;
  const bool is_same_site = !here.site.empty() && here.site == there.site;
  if (is_same_site || (here.wireguard_port == 0 && there.wireguard_port == 0)) {
    const bool is_routed = here.uses_routes && there.uses_routes && here.site == there.site;
    return {.row = &other, .path = is_routed ? PeerPath::routed : PeerPath::vxlan};
  }
  if (here.wireguard_port == 0 || there.wireguard_port == 0) {
    return {.row = &other, .problem = "only one of the two agents has --wireguard-port"};
  }
  return {.row = &other, .path = PeerPath::wireguard};
}

}  // namespace

void NetworkView::update(const std::vector<wire::NetworkRow>& rows, bool is_change) {
  Rows before;
  if (!is_change) before.swap(rows_);
  for (wire::NetworkRow row : rows) {
    const std::string key = wire::key_of_row(row);
    const auto last = (rows_.contains(key) ? rows_ : before).extract(key);
    const bool is_agent = row.network.subnet != 0;
    if (wire::is_removal(row) || is_agent == row.agent.empty() ||
        !cluster::problem_of(row.network).empty()) {
      continue;
    }
    // A new leader may know only the host name of an agent that has not connected to it.
    if (last && !parse_ipv4(row.machine)) row.machine = last.mapped().machine;
    std::erase_if(row.tasks, [&](const wire::NetworkTask& task) {
      return !is_agent || !subnet_of(row.network).is_for_task(task.address);
    });
    rows_[key] = std::move(row);
  }
}

const wire::NetworkRow* NetworkView::find_agent(const std::string& id) const {
  const auto found = rows_.find(wire::key_of_row({.agent = id}));
  return found == rows_.end() ? nullptr : &found->second;
}

const wire::NetworkRow* NetworkView::find_project(const std::string& name) const {
  const auto found = rows_.find(wire::key_of_row({.project = name}));
  return found == rows_.end() ? nullptr : &found->second;
}

std::vector<NetworkPeer> NetworkView::peers_of(const wire::NetworkRow& own,
                                               const std::set<std::string>& local) const {
  std::vector<NetworkPeer> peers;
  for (const auto& [key, row] : rows_) {
    if (!row.agent.empty() && are_connected(own.network, row.network))
      peers.push_back(peer_for(own, row, local));
  }
  return peers;
}

}  // namespace cluster::proxy
