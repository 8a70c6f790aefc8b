#include "runtime/net/socket.hpp"

#include <arpa/inet.h>
#include <fcntl.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <unistd.h>

#include <cerrno>
#include <cstddef>
#include <cstring>
#include <system_error>

#include "cluster/text.hpp"

namespace cluster::net {
namespace {

// Limits the unsent data in the system's buffer, so that urgent messages need not wait behind
// megabytes.
constexpr int unsent_bytes_max = 512 << 10;

void set_option(int fd, int level, int option, int value = 1) {
  setsockopt(fd, level, option, &value, sizeof value);
}

void set_session_options(int fd) {
  set_option(fd, IPPROTO_TCP, TCP_NODELAY);
  set_option(fd, IPPROTO_TCP, TCP_NOTSENT_LOWAT, unsent_bytes_max);
}

Descriptor open_socket(const SocketAddress& address) {
  return Descriptor([&] {
    return ::socket(address.storage.ss_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK,
                    IPPROTO_TCP);
  });
}

Errc listen_errc(int number) {
  switch (number) {
    case EADDRINUSE: return Errc::address_in_use;
    case EACCES:
    case EPERM: return Errc::permission;
    case EADDRNOTAVAIL:
    case EAFNOSUPPORT: return Errc::invalid_argument;
    default: return Errc::failed;
  }
}

std::string listen_reason(int number) {
  switch (number) {
    case EADDRINUSE: return "another process listens there; choose another port";
    case EACCES:
    case EPERM: return "this user may not listen there; choose a port of 1024 or more";
    case EADDRNOTAVAIL: return "this machine has no such address";
    default: return describe_errno(number);
  }
}

// Looks up a name or a numeric host; returns the first address that the system knows.
Result<SocketAddress> look_up(const Endpoint& endpoint) {
  if (auto address = numeric_address(endpoint)) return address;
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  hints.ai_flags = AI_PASSIVE;
  addrinfo* found = nullptr;
  int failure =
      getaddrinfo(endpoint.host.c_str(), std::to_string(endpoint.port).c_str(), &hints, &found);
  if (failure != 0) {
    return Error{Errc::invalid_argument, "cannot listen on " + to_string(endpoint) +
                                             ": no address for '" + endpoint.host +
                                             "': " + gai_strerror(failure)};
  }
  SocketAddress address;
  address.size = found->ai_addrlen;
  std::memcpy(&address.storage, found->ai_addr, found->ai_addrlen);
  freeaddrinfo(found);
  return address;
}

}  // namespace

Result<SocketAddress> numeric_address(const Endpoint& endpoint) {
  SocketAddress address;
  if (sockaddr_in v4{}; inet_pton(AF_INET, endpoint.host.c_str(), &v4.sin_addr) == 1) {
    v4.sin_family = AF_INET;
    v4.sin_port = htons(endpoint.port);
    std::memcpy(&address.storage, &v4, sizeof v4);
    address.size = sizeof v4;
    return address;
  }
  if (sockaddr_in6 v6{}; inet_pton(AF_INET6, endpoint.host.c_str(), &v6.sin6_addr) == 1) {
    v6.sin6_family = AF_INET6;
    v6.sin6_port = htons(endpoint.port);
    std::memcpy(&address.storage, &v6, sizeof v6);
    address.size = sizeof v6;
    return address;
  }
  return Error{Errc::invalid_argument, "'" + endpoint.host + "' is no numeric address"};
}

Endpoint to_endpoint(const SocketAddress& address) {
  char text[INET6_ADDRSTRLEN] = "";
  if (address.storage.ss_family == AF_INET) {
    sockaddr_in v4;
    std::memcpy(&v4, &address.storage, sizeof v4);
    inet_ntop(AF_INET, &v4.sin_addr, text, sizeof text);
    return {.host = text, .port = ntohs(v4.sin_port)};
  }
  if (address.storage.ss_family == AF_INET6) {
    sockaddr_in6 v6;
    std::memcpy(&v6, &address.storage, sizeof v6);
    inet_ntop(AF_INET6, &v6.sin6_addr, text, sizeof text);
    return {.host = text, .port = ntohs(v6.sin6_port)};
  }
  // Sockets of dialers have no name.
  if (address.storage.ss_family == AF_UNIX) return unix_endpoint({});
  return {};
}

void set_port(SocketAddress& address, std::uint16_t port) {
  constexpr std::size_t place = offsetof(sockaddr_in, sin_port);
  static_assert(place == offsetof(sockaddr_in6, sin6_port));
  port = htons(port);
  std::memcpy(reinterpret_cast<char*>(&address.storage) + place, &port, sizeof port);
}

Result<Descriptor> open_listener(const Endpoint& endpoint) {
  if (endpoint.host.empty()) {
    return Error{Errc::invalid_argument,
                 "an address to listen on has a host; 127.0.0.1 is this machine only"};
  }
  auto address = look_up(endpoint);
  if (!address) return std::move(address).error();
  Descriptor socket = open_socket(*address);
  if (socket.get() >= 0) {
    set_option(socket.get(), SOL_SOCKET, SO_REUSEADDR);
    if (::bind(socket.get(), address->data(), address->size) == 0 &&
        ::listen(socket.get(), SOMAXCONN) == 0) {
      return socket;
    }
  }
  int number = errno;
  return Error{listen_errc(number),
               "cannot listen on " + to_string(endpoint) + ": " + listen_reason(number)};
}

Result<Descriptor> start_connect(const SocketAddress& address) {
  Descriptor socket = open_socket(address);
  if (socket.get() >= 0) {
    set_session_options(socket.get());
    if (::connect(socket.get(), address.data(), address.size) == 0 || errno == EINPROGRESS) {
      return socket;
    }
  }
  return Error{Errc::unreachable, describe_errno(errno)};
}

Result<void> connect_outcome(int fd) {
  int number = 0;
  socklen_t size = sizeof number;
  if (getsockopt(fd, SOL_SOCKET, SO_ERROR, &number, &size) != 0) number = errno;
  // Dialing a free port of this machine can connect a socket to itself, because TCP allows a
  // simultaneous open.
  Endpoint local = local_endpoint(fd);
  if (number == 0 && !unix_path(local) && local == peer_endpoint(fd)) number = ECONNREFUSED;
  if (number == 0) return {};
  return Error{Errc::unreachable, describe_errno(number)};
}

std::pair<Descriptor, int> accept_connection(int listener) {
  Descriptor socket(
      [&] { return ::accept4(listener, nullptr, nullptr, SOCK_CLOEXEC | SOCK_NONBLOCK); });
  if (socket.get() < 0) return {Descriptor(), errno};
  set_session_options(socket.get());
  return {std::move(socket), 0};
}

Result<Descriptor> adopt_connection(int fd) {
  const auto refusal = [fd](const char* problem) {
    return Error{Errc::invalid_argument, "descriptor " + std::to_string(fd) + " " + problem +
                                             "; hand over a connected stream socket"};
  };
  Descriptor socket([fd] { return ::fcntl(fd, F_SETFD, FD_CLOEXEC) == 0 ? fd : -1; });
  if (socket.get() < 0) return refusal("is not open");
  int type = 0;
  socklen_t size = sizeof type;
  if (getsockopt(fd, SOL_SOCKET, SO_TYPE, &type, &size) != 0 || type != SOCK_STREAM)
    return refusal("is no stream socket");
  const linger never{};  // Otherwise closing could block the node thread.
  setsockopt(fd, SOL_SOCKET, SO_LINGER, &never, sizeof never);
  SocketAddress peer{.size = sizeof(sockaddr_storage)};
  if (getpeername(fd, peer.data(), &peer.size) != 0)
    return refusal("is not connected, or its peer has reset it");
  set_option(fd, SOL_SOCKET, SO_RCVLOWAT);
  set_session_options(fd);
  return socket;
}

Endpoint local_endpoint(int fd) {
  SocketAddress address;
  address.size = sizeof address.storage;
  if (getsockname(fd, address.data(), &address.size) != 0) return {};
  return to_endpoint(address);
}

Endpoint peer_endpoint(int fd) {
  SocketAddress address;
  address.size = sizeof address.storage;
  if (getpeername(fd, address.data(), &address.size) != 0) return {};
  return to_endpoint(address);
}

std::string describe_errno(int number) { return std::generic_category().message(number); }

}  // namespace cluster::net
