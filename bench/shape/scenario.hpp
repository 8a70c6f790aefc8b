// The measurements on a cluster with a realistic shape.
#pragma once

#include <cstdint>
#include <string>

namespace bench {

// One master deploys the services of so many projects, for the comparison with Kubernetes.
void measure_fill(const std::string& directory, std::uint32_t agents, std::uint32_t projects);
// Three masters get a full cluster. Changes, queries and failures follow under steady churn.
void measure_churn(const std::string& directory, std::uint32_t agents);
// The same cluster and churn, but only the failover follows.
void measure_failover(const std::string& directory, std::uint32_t agents);

}  // namespace bench
