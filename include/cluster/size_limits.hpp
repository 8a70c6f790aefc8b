// The limits for the size of a cluster (docs/operations/cluster-size.md).
#pragma once

#include <cstdint>

namespace cluster {

// Requests that would exceed a limit fail with `too_large`; nothing that exists is stopped. 0 keeps
// the cluster's value, whose default stands beside each field.
struct ClusterSizeLimits {
  std::uint32_t agents = 0;     // Registered agents: 10,000.
  std::uint32_t services = 0;   // 10,000.
  std::uint32_t instances = 0;  // Desired instances of all services: 150,000.
  std::uint32_t jobs = 0;       // Jobs that have not ended, without versions of services: 50,000.
  std::uint32_t tasks = 0;      // Launched tasks, and waiting ones outside arrays: 1,000,000.
  // MiB of each master's memory for jobs that have not ended, and again for large ended ones:
  // 1,024.
  std::uint32_t job_mib = 0;

  friend bool operator==(const ClusterSizeLimits&, const ClusterSizeLimits&) = default;
};

}  // namespace cluster
