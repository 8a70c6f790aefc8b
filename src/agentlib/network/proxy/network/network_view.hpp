// This is an agent's view of the task network, with its path to each other agent. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "api/wire/network_rows.hpp"

namespace cluster::proxy {

enum class PeerPath : std::uint8_t { same_machine, routed, vxlan, wireguard, none };

struct NetworkPeer {
  const wire::NetworkRow* row = nullptr;
  PeerPath path = PeerPath::none;
  std::string problem{};  // Why there is no path.
};

class NetworkView {
 public:
  using Rows = std::map<std::string, wire::NetworkRow>;

  // Takes all rows or changed ones. Invalid agents and addresses are left out, so the rest is safe
  // to put into commands.
  void update(const std::vector<wire::NetworkRow>&, bool is_change);

  const Rows& rows() const { return rows_; }
  const wire::NetworkRow* find_agent(const std::string& id) const;
  const wire::NetworkRow* find_project(const std::string& name) const;

  // Returns the agents that `own` is connected to, and itself. `local` has the addresses of its
  // machine.
  std::vector<NetworkPeer> peers_of(const wire::NetworkRow& own,
                                    const std::set<std::string>& local) const;

 private:
  Rows rows_;
};

}  // namespace cluster::proxy
