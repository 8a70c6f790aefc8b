// Finds out whether HAProxy could listen somewhere, before a configuration fails as a whole.
#pragma once

#include <cstdint>
#include <string>

namespace cluster::proxy {

// Returns 0 if a program could listen there now, or the errno. `address` is numeric: "0.0.0.0",
// "::1".
int why_not_free(const std::string& address, std::uint16_t port);

// Says in words why nobody can listen at the port.
std::string listen_problem(int error, std::uint16_t port);

}  // namespace cluster::proxy
