// Decides when each job of an application may start. It does no IO.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "cluster/client/applications.hpp"

namespace cluster::calls {

enum class JobPhase : std::uint8_t { waiting, launching, running, done, failed, skipped };
using JobPhases = std::map<std::string, JobPhase>;

struct StartVerdict {
  bool may_start = true;
  std::string failed_dependency{};  // If it is set, the job will never start.
};

// `phases` must have all dependencies of the job.
StartVerdict start_verdict(const ApplicationJob&, const JobPhases& phases);

// True if a job waits for this one.
// Without a `condition`, any that needs more than the start counts.
bool is_awaited(const ApplicationSpec&, const std::string& name,
                std::optional<DependencyCondition> condition = {});

// Rejects duplicate names, unknown dependencies and cycles.
Result<void> check_order(const std::vector<ApplicationJob>&);

}  // namespace cluster::calls
