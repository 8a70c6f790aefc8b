// HAProxy's configuration for the services that people outside the cluster reach, and the commands
// that change their instances. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "cluster/types.hpp"
#include "model/service.hpp"
#include "proxy/routes.hpp"
#include "proxy/server_slots.hpp"
#include "wire/service_messages.hpp"

namespace cluster::proxy {

// Where an entrance listens. All hosts are numeric.
struct IngressPlaces {
  Endpoint http{.host = "0.0.0.0", .port = 80};
  std::optional<Endpoint> https{};
  // The ports that services may open with `expose.tcp`.
  std::uint16_t tcp_first = 1024;
  std::uint16_t tcp_last = 65535;
};

struct IngressService {
  std::string name{};
  ExposeSettings expose{};
  std::vector<Target> targets{};  // The ready instances, sorted.
};

struct IngressServices {
  std::vector<IngressService> published{};
  std::map<std::string, std::string> refused{};  // Says what is wrong with the others.
};

// Returns the services of this list that an entrance can publish.
IngressServices choose_services(const wire::InstanceRows&, const IngressPlaces&);

struct IngressOptions {
  IngressPlaces places{};
  std::vector<std::string> certified{};  // The hosts in certificates: "*.example.org".
  std::string certificates{};            // Differs when the certificates do.
  bool is_root = false;                  // Its workers then become an ordinary user.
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
};

}  // namespace cluster::proxy
