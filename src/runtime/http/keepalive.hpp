// TCP keepalive for HTTP connections, whose streams may be silent for long.
#pragma once

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include <algorithm>
#include <chrono>

#include "cluster/types.hpp"

namespace cluster::http {

// Lets the system notice that the peer's machine is gone.
inline void limit_silence(int socket, Duration silence_max) {
  const int time = static_cast<int>(silence_max / std::chrono::milliseconds(1));
  ::setsockopt(socket, IPPROTO_TCP, TCP_USER_TIMEOUT, &time, sizeof time);
  const int is_on = 1;
  const int seconds = std::max(time / 4000, 1);
  ::setsockopt(socket, SOL_SOCKET, SO_KEEPALIVE, &is_on, sizeof is_on);
  ::setsockopt(socket, IPPROTO_TCP, TCP_KEEPIDLE, &seconds, sizeof seconds);
  ::setsockopt(socket, IPPROTO_TCP, TCP_KEEPINTVL, &seconds, sizeof seconds);
}

}  // namespace cluster::http
