// Chooses the address that an agent tells the masters, for itself and for the ports of its tasks.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "cluster/types.hpp"

namespace cluster::agentlib {

struct AddressOptions {
  Endpoint bound;           // Where the agent listens.
  bool is_default = false;  // Nobody has chosen that.
  Endpoint advertise{};     // See `AgentOptions`.
  std::string hostname{};   // That of the system.
};

// A new connection to a master.
struct MasterRoute {
  std::string local;  // The addresses of its ends.
  std::string master;
  std::vector<std::string> certified{};  // The names in the agent's certificate.
};

enum class HostKind { name, own_address, other_address };
HostKind kind_of_host(const std::string& host);  // Asks the kernel, and sends nothing.

Endpoint initial_address(const AddressOptions&);
Endpoint next_address(const AddressOptions&, const Endpoint& current, const MasterRoute&,
                      const std::function<HostKind(const std::string&)>& kind_of = kind_of_host);

}  // namespace cluster::agentlib
