// The nftables table of one agent on the task network: who may connect to whom, and source NAT.
// Pure.
//
// A task belongs to groups: its project, its segments, its role and its service. Its policy is the
// list of groups that may connect to it. Each policy is a chain, and each group that a policy names
// is a set of addresses, so a task that starts or ends changes only elements.
//
// The client's agent judges every connection. The server's agent judges it again if it knows the
// client (docs/adr/0036-task-network.md).
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "agentlib/network/proxy/network/host_routes.hpp"
#include "agentlib/network/proxy/network/network_view.hpp"

namespace cluster::proxy {

// The conntrack label of connections to published ports, which every policy admits.
inline constexpr int published_label = 108;
// In a rootless router, packets have this mark if a table for service addresses has judged them.
inline constexpr int service_packet_mark = 1;

std::string network_table_name(std::uint32_t subnet);

class FilterRules {
 public:
  // Returns the commands for nft that turn the table of the previous call into the present one.
  // Empty: nothing differs.
  std::string update(const NetworkView&, const wire::NetworkRow& own,
                     const std::vector<NetworkPeer>&, const HostRoutes& = {});
  // Makes the next update replace the whole table.
  void forget() { table_ = {}; }

 private:
  using Elements = std::map<std::string, std::string>;  // Values are empty except in maps.
  struct Table {
    std::string frame{};                          // Declares all that does not depend on tasks.
    std::map<std::string, std::string> groups{};  // The set of each group.
    std::map<std::vector<std::string>, std::string> policies{};  // The chain of each policy.
    std::map<std::string, Elements> sets{};
  };
  void add_server(const NetworkView&, const wire::NetworkTask&, Table&);
  static void add_host_ports(const HostRoutes&, Table&);
  // Behind a rootless router: says who may use the mapped ports of the agent's tasks.
  static void add_mapped_ports(const NetworkView&, const wire::NetworkRow& own, const HostRoutes&,
                               Table&);
  std::string changes_to(const Table& next, const std::string& table) const;

  Table table_;
  std::uint64_t last_name_ = 0;  // Sets and chains are numbered, so no user's text reaches nft.
};

}  // namespace cluster::proxy
