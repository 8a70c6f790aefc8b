// The task network as the leader describes it to agents, within `InstanceRows`.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "api/model/agent_network.hpp"
#include "cluster/fields.hpp"

namespace cluster::wire {

// A port of a task's machine that leads to the task.
struct HostPort {
  std::uint16_t port = 0;
  std::uint16_t target = 0;
  std::string protocol{};  // Empty: both "tcp" and "udp".
  CLUSTER_FIELDS(port, target, protocol)
  friend bool operator==(const HostPort&, const HostPort&) = default;
};

// A task that holds an address, from its launch to its end.
struct NetworkTask {
  std::uint32_t address = 0;
  std::string project{};  // Empty: the default project.
  std::string name{};     // The qualified name of its service or job.
  std::vector<std::string> segments{};
  std::vector<std::string> allow_from{};
  bool is_internal = false;
  // With `allow_from`: the targets of its published ports, which machines may connect to.
  std::vector<std::uint16_t> published_tcp{};
  std::vector<std::uint16_t> published_udp{};
  std::string role{};             // Only in the default project, and empty for "*".
  bool admits_only_role = false;  // The role then replaces its segments in its policy.
  // These are set for a task that is reached at its machine's name (api/model/host_ports.hpp).
  std::string host{};
  std::vector<HostPort> host_ports{};
  bool has_random_ports = false;
  // Behind a rootless router: of its mapped ports, only `host_ports` admit machines without agents.
  bool has_private_ports = false;
  CLUSTER_FIELDS(address, project, name, segments, allow_from, is_internal | named("internal"),
                 published_tcp, published_udp, role | added_later, admits_only_role, host,
                 host_ports, has_random_ports, has_private_ports)
  friend bool operator==(const NetworkTask&, const NetworkTask&) = default;
};

// Describes an agent or a project, and replaces the earlier row of the same one.
struct NetworkRow {
  std::string agent{};
  std::string machine{};   // The address of the agent's machine.
  AgentNetwork network{};  // Without a subnet, the agent has left the network.
  bool is_unreachable = false;
  std::vector<NetworkTask> tasks{};

  std::string project{};                  // Set instead of `agent`; may be "default".
  std::vector<std::string> allow_from{};  // The projects that may connect to it, or "*".
  CLUSTER_FIELDS(agent, machine, network, is_unreachable | named("unreachable"), tasks, project,
                 allow_from)
  friend bool operator==(const NetworkRow&, const NetworkRow&) = default;
};

inline std::string key_of_row(const NetworkRow& row) { return row.agent + "/" + row.project; }
// True if the row only says that its predecessor is gone.
inline bool is_removal(const NetworkRow& row) {
  return row.network.subnet == 0 && row.allow_from.empty();
}

}  // namespace cluster::wire
