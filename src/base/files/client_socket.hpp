// Finds the other end of a TCP connection within this machine.
#pragma once

#include <optional>
#include <string>

#include "cluster/types.hpp"

namespace cluster::agentlib {

struct ClientSocket {
  unsigned user = 0;
  unsigned long inode = 0;
};

// `connection` is an accepted IPv4 connection. None: its client is elsewhere, or has closed it.
std::optional<ClientSocket> find_client_socket(int connection);

// `process` is a directory in /proc. Returns nothing if its open files are hidden from this one.
std::optional<bool> holds_socket(const std::string& process, const ClientSocket&);

// True if a process of this user holds the client's end of that connection. Containers may
// run as this user too, so it must be in the PID and user namespaces of this process.
bool is_own_client(const Endpoint& client, const Endpoint& server);
bool is_own_client(int connection);  // As for `find_client_socket`.

}  // namespace cluster::agentlib
