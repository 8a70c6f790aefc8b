// Forwards requests to the gateways of the leader and the agents, like DC/OS's Admin Router.
#pragma once

#include <optional>
#include <stop_token>
#include <string>

#include "adapters/hosting/optional_api.hpp"

namespace cluster::dcos {

struct Destination {
  std::string agent{};  // Empty: the leader.
  std::string target{};
};
std::optional<Destination> destination_of(const http::HttpRequest&);  // Pure.

// Both act with the caller's permissions, and wait for a new leader instead of redirecting.
Result<void> forward(hosting::Exchange&, const Destination&, const std::stop_token&);
Result<http::HttpResponse> ask_leader(hosting::Exchange&, const http::HttpRequest&,
                                      const std::stop_token&);

}  // namespace cluster::dcos
