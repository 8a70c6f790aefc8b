// HAProxy's configuration for ingress routes, and the commands that change their instances. Pure.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "agentlib/network/proxy/ingress/route_selection.hpp"
#include "agentlib/network/proxy/server_slots.hpp"

namespace cluster::proxy {

struct IngressOptions {
  IngressPlaces places{};
  std::vector<std::string> certified{};  // The hosts in certificates: "*.example.org".
  std::string certificates{};            // Differs when the certificates do.
  bool is_root = false;                  // Its workers then become an ordinary user.
  std::vector<std::string> trusted_proxies{};
  Duration drain_timeout = std::chrono::hours(24);
  bool has_certificates = true;   // False until ACME has delivered the first.
  std::string acme_thumbprint{};  // Empty: challenges are not answered.
  std::uint16_t log_port = 0;     // These two are those of `AccessLog`. 0: there is none.
  std::string log_prefix{};
};

class IngressPlan {
 public:
  // Returns the configuration for these services, which `choose_services` has returned. `id` is
  // shown by "show info", to tell configurations apart.
  std::string configure(const std::vector<IngressService>&, const IngressOptions&,
                        const std::string& id);

  // Returns the commands that bring the last configuration to the instances of these services, one
  // on each line; none if that needs a new configuration.
  std::optional<std::string> change(const std::vector<IngressService>&, const IngressOptions&);
  // The same for the services that the last configuration has, whatever else has changed.
  std::string change_known(const std::vector<IngressService>&);

 private:
  std::string frame_;  // The last configuration without servers.
  ServerSlots slots_;
  std::map<std::string, std::string> ports_;  // The name of the port of each backend.
};

}  // namespace cluster::proxy
