// Tasks of frameworks and of Marathon expect to be reached at their machine's host name, also when
// confinement gives them a network of their own (docs/adr/0088-host-ports-of-confined-tasks.md).
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "cluster/job_spec.hpp"
#include "cluster/service_settings.hpp"
#include "cluster/task.hpp"

namespace cluster {

// An agent with this feature runs confined tasks of frameworks on the task network.
inline constexpr const char* feature_host_ports = "network.frameworks";

inline constexpr std::size_t host_ports_max = 1000;  // For each task.

// A task that listens at port 0 gets one of its random ports. They are above Linux' ephemeral
// ports, and all ports of a slot have the same parity.
inline constexpr std::uint32_t random_port_slots = 256;
inline constexpr std::uint32_t random_ports_per_task = 14;
inline constexpr std::uint32_t random_port_min = 65536 - random_port_slots * random_ports_per_task;

inline std::vector<std::uint16_t> random_ports_of(std::uint32_t task_address) {
  const std::uint32_t slot = task_address % random_port_slots;
  const std::uint32_t first = random_port_min + slot / 2 * 2 * random_ports_per_task + slot % 2;
  std::vector<std::uint16_t> ports;
  ports.reserve(random_ports_per_task);
  for (std::uint32_t i = 0; i < random_ports_per_task; ++i)
    ports.push_back(static_cast<std::uint16_t>(first + 2 * i));
  return ports;
}

// True for a confined task of a job whose clients use $HOST:$PORT0. Settings that restrict its
// clients take precedence.
inline bool is_app_with_host_ports(const Command& command, const TaskSettings& settings) {
  return settings.confined && !settings.network.ports.empty() && !settings.network.internal &&
         settings.allow_from.empty() && command.environment.contains("MARATHON_APP_ID");
}

// A job's task with this label obeys its machine's firewall. The value lists its mapped ports that
// only the agents' machines may use: "31000/tcp". Tasks of earlier state formats have no label.
inline constexpr const char* private_ports_label = "cluster.private_ports";

// Takes a port of the machine that is mapped to a task of the stage. Returns false if the job has
// asked for it to be open to all, or if `allow_from` decides instead.
bool is_private_port(const StageSpec&, std::uint16_t machine_port, const PortMapping&);

// Returns the TCP ports of a service's task at which clients are certain to arrive, and that no
// network check covers: "80/tcp 443/tcp". `resources` are those of the task.
std::string served_ports_of(const TaskSettings&, const Resources& resources,
                            const std::vector<ExposeSettings>& routes);

}  // namespace cluster
