// Says how well services are, for the first page of the web UI. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "api/wire/admin_body.hpp"
#include "api/wire/service_messages.hpp"

namespace cluster::gateway {

// The worst first.
enum class ServiceHealth : std::uint8_t {
  broken,     // None of the instances that it should have is ready.
  troubled,   // Some are missing or crash repeatedly, or its last deployment has failed.
  deploying,  // It gets another version, or is being removed.
  well,
};

struct ServiceReport {
  ServiceHealth health = ServiceHealth::well;
  std::string problem{};  // For people: "0 of 3 instances are ready". Empty: it has none.
};

ServiceReport report_on(const ServiceRecord&, const std::vector<wire::VersionCount>&,
                        const std::string& crash_loop);

}  // namespace cluster::gateway
