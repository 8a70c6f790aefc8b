// Routes the clients on this machine to the instances of services. This is the shell around
// `RouteTable` and `ServicePlan`: it configures the kernel and HAProxy, gives the names to tasks,
// and opens published ports.
//
// HAProxy always runs, because it marks the block of addresses as taken. If the kernel leads
// connections, HAProxy carries only those that the kernel cannot.
//
// Blocks, so use it on a background thread.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "agentlib/network/proxy/address_book.hpp"
#include "agentlib/network/proxy/client_guard.hpp"
#include "agentlib/network/proxy/flow_keeper.hpp"
#include "agentlib/network/proxy/haproxy.hpp"
#include "agentlib/network/proxy/haproxy_plan.hpp"
#include "agentlib/network/proxy/kernel_plan.hpp"
#include "agentlib/network/proxy/network/forward_policy.hpp"
#include "agentlib/network/proxy/published/published_ports.hpp"
#include "agentlib/network/proxy/rootless/rootless_network.hpp"
#include "agentlib/network/proxy/routes.hpp"
#include "agentlib/network/proxy/service_plan.hpp"
#include "agentlib/network/proxy/throttle.hpp"
#include "agentlib/network/proxy/traffic_meter.hpp"
#include "cluster/logger.hpp"
#include "cluster/result.hpp"

namespace cluster::proxy {

struct LocalServicesOptions {
  std::string agent_directory{};
  std::optional<AddressBlock> addresses{};  // None: chooses a free block.
  std::string rack{};                       // Attributes of the agent.
  std::string zone{};
  RootlessNetworkOptions rootless{};  // Not used by root.
  std::vector<PublishedPort>
      ingress_ports{};             // The node's ingress needs these, so no service gets them.
  bool respects_firewall = false;  // See `TaskNetworkOptions`.
};

class LocalServices {
 public:
  LocalServices(const LocalServicesOptions&, Logger);
  LocalServices(const LocalServices&) = delete;
  LocalServices& operator=(const LocalServices&) = delete;

  // Takes a list of instances or changes of it. Returns false if it wants to be called again in ten
  // seconds: something is missing, or HAProxy runs, which may end. The log says what is missing.
  bool apply(const wire::InstanceRows&);
  // Lets `cluster why` show what was missing since the last call.
  void store_problems();
  // Repairs rules, removes stale flows and avoids unresponsive instances. Call it about once a
  // second, also before the first list.
  void maintain();

 private:
  bool apply_routes(const std::set<std::string>& changed);
  void publish();
  void tell_tasks();
  void maintain_kernel();
  void restore_saved_table();
  bool tell_guard();
  bool is_here(const std::string& address);
  // Returns where the kernel reaches a port of an instance; none: it cannot, or nobody knows where.
  std::optional<Target> direct_place(const wire::InstanceRow&, const wire::InstancePort&);

  void choose_block();
  void choose_way();  // Decides whether the kernel leads connections.
  bool has_lost_block() const;

  // Brings these services up to date, which have their names in `routes_`, or all if it must.
  Result<void> lead(std::set<std::string> services);
  std::string why_not_listen(const Listener&) const;
  Result<void> tell_haproxy(const std::vector<Listener>& changed);
  bool has_all_redirects();
  Result<void> tell_kernel(const KernelPlan::Routes& changed);
  void do_without_kernel(const Error&);
  void complain(std::string_view event, const std::string& service, const std::string& why);

  const std::string directory_;
  const std::optional<AddressBlock> wanted_;
  const Logger logger_;
  const bool is_root_;
  const bool respects_firewall_;
  std::map<std::string, bool> is_here_;  // Addresses of machines.
  ClientGuard guard_;
  TrafficMeter traffic_;
  RouteTable routes_;
  std::optional<ServicePlan> services_;
  PublishedPorts published_;
  FirewallWatch firewall_;
  FlowKeeper flows_;
  std::optional<std::string> cluster_;  // None: no list has arrived yet.
  bool has_remote_instances_ = false;
  bool has_task_network_ = false;  // An agent of this machine is part of it.

  Haproxy haproxy_;
  HaproxyPlan plan_;
  bool is_configured_ = false;                           // `plan_` is what HAProxy does.
  std::chrono::steady_clock::time_point all_used_at_{};  // No listener was without a route.
  std::optional<AddressBook> book_;
  std::optional<AddressBlock> former_block_;  // An earlier agent here had other options.
  std::optional<KernelPlan> kernel_;          // None: HAProxy carries everything.
  std::optional<RootlessNetwork> rootless_;
  bool is_kernel_able_;
  bool is_kernel_told_ = false;  // `kernel_` is what the kernel does.
  bool is_table_saved_ = false;
  Throttle saves_;
  bool has_redirects_ = false;
  std::uint32_t rules_version_ = 0;  // When `has_redirects_` was true the last time.
  std::set<std::string> open_;       // "127.64.0.1:5432": HAProxy listens there.
  std::set<std::string> told_;       // Problems that the log has.
  std::set<std::string> problems_;   // "db haproxy is not installed"; * stands for all services.
  // False: a service is new, or the agent before this one has ended while it told the names.
  bool has_told_names_ = false;
  std::pair<const RouteTable*, std::uint64_t> told_records_{};  // The record table's source.
};

// Ends what `LocalServices` has started for an agent whose tasks have ended.
void remove_local_services(const std::string& agent_directory);

}  // namespace cluster::proxy
