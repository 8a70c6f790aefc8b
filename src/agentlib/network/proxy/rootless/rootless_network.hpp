// The task network of an agent without root (docs/adr/0049-rootless-router.md). It keeps the same
// two tables in the router that a root agent has on its machine: policies, and service addresses.
//
// They stay when this object ends, and vanish with the router's last agent and task. It does
// nothing while the masters have not given the agent a subnet. Every call blocks.
#pragma once

#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "agentlib/network/proxy/flow_keeper.hpp"
#include "agentlib/network/proxy/network/filter_rules.hpp"
#include "agentlib/network/proxy/rootless/router.hpp"
#include "agentlib/network/proxy/rootless/router_routes.hpp"
#include "agentlib/network/proxy/service_plan.hpp"
#include "agentlib/network/proxy/traffic_meter.hpp"

namespace cluster::proxy {

struct RootlessNetworkOptions {
  std::string agent{};
  std::string router_directory{};
  std::string supervisor{};  // See `AgentOptions`.
};

class RootlessNetwork {
 public:
  RootlessNetwork(const std::string& agent_directory, RootlessNetworkOptions, TrafficMeter&);

  // Applies the policies, which lets new tasks start. After a failure, each of these two makes up
  // for it with its next call.
  Result<void> apply(const wire::InstanceRows&);
  // Routes the addresses of the book, which must have all names and outlive this object.
  Result<void> route_services(AddressBook&);

  void remove_stale_flows();  // Call it about once a second.
  void read_traffic(const AddressBook&);

  // Returns the routes from which DNS answers the agent's tasks; null: those of the machine.
  const RouteTable* routes_for_dns() const;

 private:
  Result<void> configure_filter(const wire::NetworkRow& own, const std::vector<NetworkPeer>&);
  Result<void> store_status(const wire::NetworkRow& own, const Result<void>& configured);

  const std::string directory_;
  const RootlessNetworkOptions options_;
  TrafficMeter& traffic_;
  // Keeps the router of the previous agent, so that tasks can restart while no master answers.
  const std::unique_ptr<agentlib::RouterHandle> inherited_;
  std::optional<RootlessRouter> router_;
  NetworkView view_;
  bool is_connected_ = false;  // The view has the agent's subnet.
  FilterRules filter_;
  std::string status_;

  RouterRoutes routes_;
  std::set<std::string> changed_;      // The router has older routes for these names.
  std::optional<AddressBlock> block_;  // None: the table of service addresses must be replaced.
  std::optional<ServicePlan> services_;
  std::optional<KernelPlan> kernel_;
  FlowKeeper flows_;
};

}  // namespace cluster::proxy
