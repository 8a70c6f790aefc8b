// Unix sockets, for processes on the same machine of the same user: the file's permissions decide
// who may connect, and only the owner has them.
//
// The system accepts names of at most 107 bytes. Longer paths are reached through their directory.
#pragma once

#include <string>

#include "cluster/result.hpp"
#include "runtime/net/socket.hpp"

namespace cluster::net {

// Replaces a socket that an ended process has left. Fails with `address_in_use` if a process
// listens there, `already_exists` if the file is not a socket, `invalid_argument` or `permission`.
Result<Descriptor> open_unix_listener(const std::string& path);

// Returns a connected socket, or `unreachable`; connecting takes no time.
Result<Descriptor> connect_unix(const std::string& path);

// Unlike `connect_unix`, this is also true if the listener hangs and its backlog is full.
bool may_have_listener(const std::string& path);

// Returns the abstract name to which the other end is bound, without the zero byte; empty: none.
std::string abstract_peer_name(int socket);

}  // namespace cluster::net
