// Finds out whether a machine's kernel answers at a TCP port, also if the listening process hangs.
#pragma once

#include <cstdint>

#include "cluster/types.hpp"

namespace cluster::net {

enum class PortAnswer : std::uint8_t { none, refused, accepted };

// Connects, and sends no data. It blocks for a few seconds at most for each address of the host.
PortAnswer probe_port(const Endpoint&);

}  // namespace cluster::net
