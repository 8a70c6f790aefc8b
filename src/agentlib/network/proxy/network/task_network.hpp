// Keeps this machine's routes and packet filter in line with the task network, and repairs the
// rules of all private networks after a firewall reload (docs/operations/task-network.md).
//
// Everything stays in the kernel when this object ends, because tasks do. The next one repairs from
// the stored rows until the masters answer.
#pragma once

#include <cstdint>
#include <mutex>
#include <optional>
#include <set>
#include <stop_token>
#include <string>
#include <thread>
#include <vector>

#include "agentlib/network/proxy/network/filter_rules.hpp"
#include "agentlib/network/proxy/network/forward_policy.hpp"
#include "agentlib/network/proxy/network/link_plan.hpp"
#include "agentlib/network/proxy/network/network_prober.hpp"
#include "agentlib/network/proxy/network/network_view.hpp"
#include "api/wire/service_messages.hpp"
#include "cluster/logger.hpp"

namespace cluster::proxy {

struct TaskNetworkSetup {
  std::string agent_directory{};
  std::string agent{};
  std::uint32_t mtu = 0;  // See `TaskNetworkOptions`.
  bool respects_firewall = false;
  NetworkProber::Observer on_problems{};
};

// Only for root. Every call blocks, also the destructor.
class TaskNetwork {
 public:
  TaskNetwork(TaskNetworkSetup, const Logger&);
  TaskNetwork(const TaskNetwork&) = delete;
  ~TaskNetwork();

  void apply(const wire::InstanceRows&);
  ProbeReport probe_report() const { return prober_.report(); }  // This one does not block.

 private:
  void watch(const std::stop_token&);
  void repair(bool is_thorough);
  bool repair_other_rules();
  void configure();
  std::string claim(const SubnetAddress&);
  std::string configure_filter(const wire::NetworkRow& own, const std::vector<NetworkPeer>&,
                               HostRoutes);
  void configure_links(const wire::NetworkRow& own, const std::vector<NetworkPeer>&, LinkPlan);
  void store();
  void warn(const std::string& problem);

  const TaskNetworkSetup setup_;
  const std::string directory_;
  const Logger logger_;
  NetworkProber prober_{setup_.on_problems};

  std::mutex mutex_;  // Guards the rest, and the kernel's state.
  NetworkView view_;
  bool is_stored_ = true;
  PortGate gate_{setup_.agent_directory, setup_.respects_firewall};
  FilterRules filter_;
  HostRoutes host_routes_;  // The filter has these.
  // True while the kernel has the table of the previous agent, which may be newer than `view_`.
  bool is_inherited_ = true;
  std::optional<LinkPlan> links_;  // The kernel has these.
  std::string link_problem_;
  bool has_failed_ = false;  // Tasks cannot start.
  std::string status_;
  std::set<std::string> warned_;
  std::jthread thread_;
};

// Removes what `TaskNetwork` has set up for an agent whose tasks have ended.
void remove_task_network(const std::string& agent_directory);

}  // namespace cluster::proxy
