#include "runtime/net/port_probe.hpp"

#include <netdb.h>
#include <poll.h>
#include <sys/socket.h>

#include <cerrno>
#include <memory>
#include <string>

#include "base/files/owned_file.hpp"

namespace cluster::net {

PortAnswer probe_port(const Endpoint& endpoint) {
  constexpr int probe_timeout_ms = 2'500;  // A lost SYN is sent again after a second.
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  if (::getaddrinfo(endpoint.host.c_str(), std::to_string(endpoint.port).c_str(), &hints, &found) !=
      0)
    return PortAnswer::none;
  const std::unique_ptr<addrinfo, void (*)(addrinfo*)> addresses(found, ::freeaddrinfo);
  PortAnswer best = PortAnswer::none;
  for (const addrinfo* one = found; one != nullptr; one = one->ai_next) {
    const agentlib::OwnedFile socket(
        ::socket(one->ai_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
    if (!socket) continue;
    int error = ::connect(socket.get(), one->ai_addr, one->ai_addrlen) == 0 ? 0 : errno;
    pollfd ready{.fd = socket.get(), .events = POLLOUT, .revents = 0};
    socklen_t size = sizeof error;
    if (error == EINPROGRESS && ::poll(&ready, 1, probe_timeout_ms) > 0)
      ::getsockopt(socket.get(), SOL_SOCKET, SO_ERROR, &error, &size);
    if (error == 0) return PortAnswer::accepted;
    if (error == ECONNREFUSED) best = PortAnswer::refused;
  }
  return best;
}

}  // namespace cluster::net
