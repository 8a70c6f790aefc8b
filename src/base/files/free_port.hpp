// Finds out whether a port can be opened, before a configuration or a deployment fails.
#pragma once

#include <cstdint>
#include <string>

namespace cluster::proxy {

// Returns 0 if a program could listen there now, or the errno. `address` is numeric: "0.0.0.0",
// "::1".
int why_not_free(const std::string& address, std::uint16_t port);
int why_udp_not_free(const std::string& address, std::uint16_t port);

// Says in words why nobody can listen at the port.
std::string listen_problem(int error, std::uint16_t port);

}  // namespace cluster::proxy
