// Lists the ports of tasks, and chooses those of tasks whose settings map ports.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "cluster/resources.hpp"
#include "cluster/task_settings.hpp"

namespace cluster {

// True if the task has a network namespace of its own that is connected to others.
constexpr bool is_private_network(NetworkMode mode) {
  return mode != NetworkMode::host && mode != NetworkMode::none;
}

std::uint64_t count_ports(const Resources&);
// Returns the ports of these resources in their order, at most `count_max`.
std::vector<std::uint64_t> first_ports(const Resources&, std::size_t count_max);

// Returns the machine's port for each port mapping, and then the other ports of the resources.
std::vector<std::uint64_t> mapped_ports(const Resources&, const NetworkSettings&,
                                        std::size_t count_max);
// Adds each `host_port` to the resources.
void add_host_ports(const NetworkSettings&, Resources&);

// Returns the resources of one task: `own`, and so many ports of `free` that each port mapping has
// one. None if `free` has too few.
std::optional<Resources> with_mapped_ports(const Resources& own, const NetworkSettings&,
                                           const Resources& free);

// Returns the port at the address of the task's service; 0: only the port of its machine leads
// there.
inline std::uint16_t service_port_of(const PortMapping& port) {
  return port.service_port != 0 ? port.service_port : port.port;
}

// In `NetworkSettings::hosts`, this stands for an address of the task's machine.
inline constexpr const char* host_gateway = "host-gateway";

// Returns the ports that the service with this key publishes, with a number for each port 0.
std::vector<PublishedPort> published_ports_of(const std::string& service, const NetworkSettings&);
// Returns "127.0.0.1:8088/tcp", or "53/udp" for all addresses.
std::string published_port_text(const PublishedPort&);
// True if a machine cannot open both.
bool ports_overlap(const PublishedPort&, const PublishedPort&);

// Returns the port that a check connects to; 0 if the task has no such port.
std::uint16_t port_of(const HealthCheck&, const NetworkSettings&, const Resources&);
// Returns what is wrong if a health check or a mapping means a port that its task does not have.
std::string problem_of_check_ports(const TaskSettings&, const Resources&);

}  // namespace cluster
