// The calls of `Client::agent_api()`. Programs include cluster/client.hpp.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "cluster/client/agent_parts.hpp"
#include "cluster/client/agents.hpp"
#include "cluster/client/groups.hpp"
#include "cluster/client/options.hpp"
#include "cluster/client/plans.hpp"
#include "cluster/client/pools.hpp"
#include "cluster/client/recovery.hpp"
#include "cluster/op.hpp"
#include "cluster/types.hpp"

namespace cluster {

// Agents and their maintenance.
class Client::AgentApi {
 public:
  explicit AgentApi(Client client) : client_(std::move(client)) {}

  // Says what draining these agents would do. "rack=3" names all agents with that attribute.
  Op<ChangePlan> plan_drain(std::vector<std::string> agents) const;
  // Lists the agents, including those that are unreachable or gone.
  Op<std::vector<AgentInfo>> list() const;
  // Finds an agent by its id, or by its HOST:PORT or host name if only one agent has that; gone
  // agents make no name ambiguous. All calls accept these names for an agent.
  Op<AgentInfo> get(std::string agent) const;
  // Starts no more tasks on the agent and ends its running ones, which jobs replace elsewhere.
  Op<AgentInfo> drain(std::string agent, ChangeOptions options = {}) const;
  // Drains the agent, but lets tasks of batches run for up to `deadline`. Each further call
  // replaces the deadline.
  Op<AgentInfo> drain_within(std::string agent, Duration deadline,
                             ChangeOptions options = {}) const;
  // Says which tasks, volumes and outputs still depend on the agent.
  Op<DrainStatus> drain_status(std::string agent) const;
  // Waits until nothing depends on the agent. Fails with `failed` if it is not being drained, or if
  // no other agent can take its `job_files`.
  Op<DrainStatus> wait_until_drained(std::string agent) const;
  // Starts no more tasks on the agent. Running tasks continue.
  Op<AgentInfo> deactivate(std::string agent, ChangeOptions options = {}) const;
  // Starts tasks on a drained or deactivated agent again, or cancels its drain.
  Op<AgentInfo> activate(std::string agent, ChangeOptions options = {}) const;
  // Changes the agent's labels, which placement rules compare like attributes. They outlast its
  // restarts.
  Op<AgentInfo> label(std::string agent, AgentLabelChange change, ChangeOptions options = {}) const;
  // Drains the agent when the window begins, and activates it when it ends.
  Op<AgentInfo> schedule_maintenance(std::string agent, MaintenanceWindow window,
                                     ChangeOptions options = {}) const;
  // Removes the agent's maintenance window. If it has begun, the agent stays out of service. If its
  // machine is in Mesos' maintenance schedule, that leaves it and returns to service.
  Op<AgentInfo> cancel_maintenance(std::string agent, ChangeOptions options = {}) const;
  // Declares the agent permanently gone: its tasks are lost, and it cannot return. Fails if it is
  // connected and not drained, or has volumes that work needs: see `replace_machine`. `force` gives
  // those up, so that the work starts empty. It waits until fencing has stopped the agent's tasks.
  Op<AgentInfo> remove(std::string agent, ChangeOptions options = {}) const;
  // Restores the volumes of a lost machine from their backups, removes its master and its agent,
  // and waits for its services. `machine` is its host name, or the id of its agent or member. Fails
  // if it responds or returns. It checks all volumes first, and an interrupted call can be
  // repeated.
  Op<MachineReplacement> replace_machine(std::string machine,
                                         ReplaceMachineOptions options = {}) const;
  // Tells the agent to exit. An agent that is named by HOST:PORT is reached without the masters.
  Op<void> stop(std::string agent, StopAgentOptions stop = {}) const;
  // Begins to drain all agents with an attribute ("cloud=a"), and keeps pools from adding such
  // agents. Instances run until they are replaced, and volumes move with the tasks that use them.
  // An interrupted call can be repeated.
  Op<std::vector<AgentInfo>> drain_matching(std::string attribute,
                                            DrainAgentsOptions options = {}) const;
  // Undoes `drain_matching`, also before the drain is complete.
  Op<std::vector<AgentInfo>> activate_matching(std::string attribute) const;

 private:
  Client client_;
};

inline Client::AgentApi Client::agent_api() const { return AgentApi(*this); }

}  // namespace cluster
