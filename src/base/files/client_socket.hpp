// Finds the other end of a TCP connection within this machine.
#pragma once

#include <optional>

#include "cluster/types.hpp"

namespace cluster::agentlib {

struct ClientSocket {
  unsigned user = 0;
  unsigned long inode = 0;
};

// `connection` is an accepted IPv4 connection. None: its client is elsewhere, or has closed it.
std::optional<ClientSocket> find_client_socket(int connection);

// True if a process of this user holds the client's end of that IPv4 connection.
bool is_own_client(const Endpoint& client, const Endpoint& server);

}  // namespace cluster::agentlib
