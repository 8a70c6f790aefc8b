// Finds the addresses of a name, from the system or from a test's own table.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "cluster/result.hpp"
#include "runtime/net/socket.hpp"

namespace cluster::net {

class Resolver {
 public:
  virtual ~Resolver() = default;
  // Returns all addresses of `host` without a port, the preferred one first. May block for long,
  // and is called from several threads at once.
  virtual Result<std::vector<SocketAddress>> resolve(const std::string& host) = 0;
};

// Uses getaddrinfo: /etc/hosts, DNS and whatever else the machine is configured to ask.
std::shared_ptr<Resolver> system_resolver();

}  // namespace cluster::net
