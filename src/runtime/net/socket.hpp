// TCP sockets by direct system calls. They are close-on-exec from the start, never block and raise
// no SIGPIPE.
#pragma once

#include <sys/socket.h>

#include <string>
#include <utility>

#include "cluster/result.hpp"
#include "cluster/types.hpp"
#include "runtime/private_descriptor.hpp"

namespace cluster::net {

using Descriptor = runtime::PrivateDescriptor;

// An address with a port, in the system's format.
struct SocketAddress {
  sockaddr_storage storage{};
  socklen_t size = 0;

  const sockaddr* data() const { return reinterpret_cast<const sockaddr*>(&storage); }
  sockaddr* data() { return reinterpret_cast<sockaddr*>(&storage); }
};

// Converts a numeric host; fails with `invalid_argument` if it is a name.
Result<SocketAddress> numeric_address(const Endpoint&);

Endpoint to_endpoint(const SocketAddress&);

void set_port(SocketAddress&, std::uint16_t port);

// Looks up the host if it is a name, which may block. This is acceptable because listening happens
// once.
Result<Descriptor> open_listener(const Endpoint&);

// Starts to connect. Once the socket is writable, `connect_outcome` returns the result.
Result<Descriptor> start_connect(const SocketAddress&);
Result<void> connect_outcome(int fd);

// Accepts the next waiting connection. If there is none, the descriptor is -1 and the number is the
// errno (EAGAIN: nobody waits).
std::pair<Descriptor, int> accept_connection(int listener);

// Takes ownership of a descriptor that others have opened, and sets it up like our own. Closes it
// and fails with `invalid_argument` unless it is a connected stream socket.
Result<Descriptor> adopt_connection(int fd);

Endpoint local_endpoint(int fd);
Endpoint peer_endpoint(int fd);

// Returns, for example, "Connection refused".
std::string describe_errno(int number);

}  // namespace cluster::net
