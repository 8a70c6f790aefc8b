// UDP sockets of servers, by direct system calls. They never block.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/result.hpp"
#include "cluster/types.hpp"
#include "runtime/net/socket.hpp"

namespace cluster::net {

// The sender of a datagram, and the address of this machine that it was sent to.
struct DatagramRoute {
  SocketAddress peer{};
  // The own address, as the system encodes it. Clients ignore a response from another one.
  std::string control{};
};

// Binds a socket to a numeric address. Fails like `open_listener`.
Result<Descriptor> open_datagram_socket(const Endpoint&);

// Returns the size of the next datagram, or -1 with the reason in errno (EAGAIN: there is none).
std::ptrdiff_t receive_datagram(int socket, std::vector<char>& buffer, DatagramRoute&);
// Sends a response back the same way. It may be lost, as any datagram.
void send_datagram(int socket, std::string_view data, const DatagramRoute&);

}  // namespace cluster::net
