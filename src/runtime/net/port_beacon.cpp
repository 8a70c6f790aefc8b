#include "runtime/net/port_beacon.hpp"

#include <poll.h>
#include <sys/socket.h>
#include <sys/un.h>

#include <cerrno>
#include <cstddef>
#include <cstring>
#include <string>
#include <utility>

#include "cluster/text.hpp"
#include "runtime/net/threads/thread.hpp"

namespace cluster::net {
namespace {

SocketAddress beacon_address(const Endpoint& port) {
  sockaddr_un local{};
  local.sun_family = AF_UNIX;
  const std::string name = "cluster-beacon/" + to_string(port);
  const std::size_t size = name.copy(&local.sun_path[1], sizeof local.sun_path - 1);
  SocketAddress address{.size = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + 1 + size)};
  std::memcpy(&address.storage, &local, sizeof local);
  return address;
}

Descriptor beacon_socket() {
  return Descriptor(
      [] { return ::socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0); });
}

}  // namespace

Descriptor open_port_beacon(const Endpoint& port) {
  Descriptor socket = beacon_socket();
  const SocketAddress address = beacon_address(port);
  if (::bind(socket.get(), address.data(), address.size) != 0 ||
      ::listen(socket.get(), SOMAXCONN) != 0)
    return {};
  return socket;
}

PortWatch::PortWatch(const Endpoint& port, std::function<void()> on_end)
    : socket_(beacon_socket()) {
  const SocketAddress address = beacon_address(port);
  if (::connect(socket_.get(), address.data(), address.size) != 0) return;
  thread_ = start_thread("cluster-port", [fd = socket_.get(), notify = std::move(on_end)] {
    pollfd watched{.fd = fd, .events = POLLIN, .revents = 0};
    while (::poll(&watched, 1, -1) < 0 && errno == EINTR) continue;
    notify();
  });
}

PortWatch::~PortWatch() {
  if (!has_beacon()) return;
  ::shutdown(socket_.get(), SHUT_RDWR);
  thread_.join();
}

}  // namespace cluster::net
