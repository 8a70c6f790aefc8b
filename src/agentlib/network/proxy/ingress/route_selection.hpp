// Selects the routes that one ingress serves. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "agentlib/network/proxy/routes.hpp"
#include "api/model/service.hpp"
#include "api/wire/service_messages.hpp"
#include "cluster/types.hpp"

namespace cluster::proxy {

// Says where an ingress listens, and for whom. All hosts are numeric.
struct IngressPlaces {
  Endpoint http{.host = "0.0.0.0", .port = 80};
  std::optional<Endpoint> https{};
  // The ports that services may open with `expose.tcp`.
  std::uint16_t tcp_first = 1024;
  std::uint16_t tcp_last = 65535;
  std::optional<Endpoint> metrics{};
  std::vector<std::string> groups{};
};
std::vector<Endpoint> fixed_listeners(const IngressPlaces&);

// A route that is not served still matches, so that a wider route does not bypass its protections.
enum class RouteState : std::uint8_t {
  served,
  hidden,  // It belongs to other groups. Clients get 404.
  broken,  // Its settings cannot be used. Clients get 503.
};

// One route of a service.
struct IngressService {
  std::string name{};
  ExposeSettings expose{};
  std::vector<Target> targets{};  // The ready instances, sorted.
  std::uint32_t index = 0;
  std::string owner{};
  RouteState state = RouteState::served;
  bool is_fenced = false;  // See `wire::ExposedService`.
};

struct IngressServices {
  std::vector<IngressService> published{};
  std::map<std::string, std::string> refused{};       // Says for each service what was left out.
  std::map<std::string, std::string> closed_ports{};  // See `wire::IngressReport`.
};

IngressServices choose_services(const wire::InstanceRows&, const IngressPlaces&);

}  // namespace cluster::proxy
