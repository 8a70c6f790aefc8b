// Configures DNS for tasks with the network mode "cluster", which have a resolver of their own.
// Pure. The supervisor uses the constants.
#pragma once

#include <string>
#include <string_view>

namespace cluster {
struct TaskSpec;
}

namespace cluster::agentlib {

inline constexpr const char* resolver_address = "127.0.0.11";  // As in Docker.
inline constexpr const char* resolver_file = "resolver";       // In the run directory.

// Returns the task's /etc/resolv.conf. `of_machine` is the machine's.
std::string task_resolv_conf(const TaskSpec&, std::string_view of_machine);

// Returns the lines of `resolver_file` that describe the task: see
// agentlib/network/dns/resolver.hpp.
std::string resolver_configuration(const TaskSpec&);

// For tasks without root, loopback addresses outside 127.0.0.0/16 are those of the machine.
inline constexpr const char* rootless_host_gateway = "127.1.0.1";

// Returns the address that "host-gateway" stands for: the task reaches its machine there.
std::string host_gateway_of(const TaskSpec&, bool is_root);

}  // namespace cluster::agentlib
