// An executor of Mesos speaks HTTP over TCP, and need not send credentials. So it gets an address
// of its own, which its supervisor serves and relays to a Unix socket of the agent. The relay's end
// of each connection has a name that tells the agent whose it is.
//
// The supervisor uses this too, so it depends only on the standard library and the system.
#pragma once

#include <cstdint>
#include <string>

namespace cluster::agentlib {

// The relay listens here in an executor's own network. In that of the machine it takes any port of
// 127.0.0.1, and the supervisor replaces this address in the executor's environment.
inline constexpr const char* relay_host = "127.0.0.12";
inline constexpr std::uint16_t relay_port = 5051;
inline std::string relay_address() { return relay_host + (":" + std::to_string(relay_port)); }

// In the run directory: a line with the executor's name, and then the path of the agent's socket.
inline constexpr const char* relay_file = "executor_relay";

// Only the agent's user may connect to it.
inline std::string relay_socket(const std::string& agent_directory) {
  return agent_directory + "/executors.sock";
}

}  // namespace cluster::agentlib
