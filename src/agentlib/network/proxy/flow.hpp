// A TCP connection or UDP flow that the kernel tracks.
#pragma once

#include <cstdint>

#include "agentlib/network/proxy/routes.hpp"

namespace cluster::proxy {

struct Flow {
  std::uint32_t id = 0;
  bool is_udp = false;
  Target destination{};  // The client sends there.
  Target backend{};      // DNAT has chosen it. Without DNAT it equals `destination`.
  bool is_answered = false;
  bool is_published = false;
};

}  // namespace cluster::proxy
