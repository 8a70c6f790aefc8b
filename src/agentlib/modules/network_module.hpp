// The interface between an agent's core and agentlib/network. All methods block.
#pragma once

#include <stop_token>
#include <string>
#include <string_view>

#include "agentlib/container/plan.hpp"
#include "agentlib/process/run_files.hpp"
#include "api/model/agent_network.hpp"
#include "api/model/task_key.hpp"
#include "cluster/agent.hpp"

namespace cluster::agentlib {

struct AgentIsolation;
struct HostSupport;
struct PrepareRequest;
struct TaskFilesOptions;

class NetworkModule {
 public:
  virtual ~NetworkModule() = default;

  // Returns what is wrong, or an empty text.
  virtual std::string problem_of_options(const TaskNetworkOptions&) const = 0;
  // Adds the module's needs to the probed support, applies `reconcile_host_support`, and returns
  // the network with which the agent registers.
  virtual AgentNetwork open(const AgentOptions&, const AgentId&, const AgentIsolation&,
                            HostSupport&) const = 0;
  // Waits for the task's routes and address, and may add ports to its spec.
  virtual Result<void> prepare(PrepareRequest&, const TaskFilesOptions&,
                               std::string_view exposed_ports,
                               const std::stop_token& cancel) const = 0;
  // Returns the plugin that gives a task its address. `directory` is the `network_directory`.
  virtual NetworkPlugin link_plugin(const std::string& directory, const SubnetAddress&) const = 0;
  // See `describe_to_guard` and `describe_earlier_task`.
  virtual Result<void> guard_task(const std::string& agent_directory, const TaskKey&,
                                  const TaskSpec&, LaunchOrder&) const = 0;
  virtual void guard_earlier_task(const std::string& agent_directory, const TaskKey&,
                                  const TaskSpec&, const LaunchOrder&) const = 0;
};

}  // namespace cluster::agentlib
