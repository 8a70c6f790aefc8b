// Instances on the task network, for the tests of routes and names.
#pragma once

#include <optional>
#include <string>

#include "agentlib/network/proxy/routes.hpp"

namespace cluster::proxy {

// Returns a ready instance without declared ports at 10.112.0.HOST.
inline wire::InstanceRow task_row(const std::string& service, int host) {
  return {.service = service,
          .address = "10.112.0." + std::to_string(host),
          .is_ready = true,
          .network = "cluster",
          .machine = "10.0.0.1"};
}

inline Vantage kernel_vantage() {
  return {.direct_of = [](const wire::InstanceRow& row, const wire::InstancePort& port) {
    return std::optional(Target{row.address, port.port});
  }};
}

}  // namespace cluster::proxy
