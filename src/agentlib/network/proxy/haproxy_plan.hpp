// HAProxy's configuration for the routes of services, and the commands that change it. Pure.
//
// Only a new port of a service, or many new instances, need a new configuration.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "agentlib/network/proxy/routes.hpp"
#include "agentlib/network/proxy/server_slots.hpp"

namespace cluster::proxy {

// A route at an address of this machine.
struct Listener {
  std::string address{};
  std::uint16_t port = 0;  // Where HAProxy listens. Clients use that of the route.
  Route route{};
};

struct HaproxyOptions {
  std::string mark{};    // "127.64.31.254:65000": listening there marks the block as taken.
  bool is_root = false;  // Its workers then become an ordinary user.
  std::string id{};      // Shown by "show info", to tell configurations apart.
};

// Returns the beginning of a configuration that `Haproxy` can manage. `is_root`: the workers become
// an ordinary user, with `group`. `id` is shown by "show info", to tell configurations apart.
std::string global_section(int connections_max, bool is_root, const std::string& id,
                           unsigned group = 65534);

// Returns what follows this address and its port in a line "bind".
std::string bind_options(std::string_view address);

// The settings of sections that pass on any connections.
extern const std::string_view tcp_defaults;

class HaproxyPlan {
 public:
  // Returns the configuration for these listeners.
  std::string configure(const std::vector<Listener>&, const HaproxyOptions&);

  // Returns the commands that give these listeners their targets, one on each line; none if that
  // needs a new configuration, as one that listens somewhere else does. All others keep theirs. A
  // listener that is not needed any more stays without targets: a service that fails and starts
  // again needs no new configuration.
  std::optional<std::string> change(const std::vector<Listener>&);
  std::size_t size() const { return slots_.size(); }  // The listeners of the last configuration.

 private:
  ServerSlots slots_;
  std::map<std::string, std::string> places_;  // Where each section listens.
};

}  // namespace cluster::proxy
