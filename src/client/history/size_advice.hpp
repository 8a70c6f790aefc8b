// Compares what services reserve with what they have used, for `cluster doctor`.
#pragma once

#include <string>
#include <vector>

#include "api/wire/agent_history_messages.hpp"
#include "client/call.hpp"
#include "cluster/client/monitoring.hpp"
#include "cluster/resources.hpp"

namespace cluster::calls {

struct ServiceSize {
  std::string service{};
  std::string job{};                           // The job of its latest active version.
  Resources reserved{};                        // Each instance has these.
  std::vector<wire::UsageHistoryRow> usage{};  // One row for each version and agent.
  bool is_complete = true;                     // All agents have responded.
  double mem_max = 0;                          // This and the next are those of `TaskSettings`.
  bool mem_burst = false;
};

std::vector<Finding> size_advice(const ServiceSize&);

// Yields the advice for all services that the caller sees.
Op<std::vector<Finding>> advise_sizes(Call);

}  // namespace cluster::calls
