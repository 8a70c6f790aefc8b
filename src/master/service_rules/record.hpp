// How a service's record changes during a deployment. Pure; used by operators' changes and by the
// engine.
//
//   running -> pausing | waiting -> running        after each batch but the last
//   running | pausing | waiting <-> paused         by an operator
//   running | pausing | waiting | paused -> rolling_back -> rolled_back
//   running -> succeeded;  any -> failed | cancelled
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "api/model/service.hpp"
#include "api/rules/scaling_decisions.hpp"
#include "master/state/cluster_state.hpp"

namespace cluster::services {

// Begins the deployment of a version that is in the record. Another deployment that has not ended
// is cancelled. `instances`: the service gets this number of them; none: it keeps its own.
void begin_deployment(const ClusterState&, ServiceRecord&, std::uint32_t to,
                      std::optional<std::uint32_t> instances, WallTime at);
// Moves the deployment to its next state. It must have one that has not ended. Callers set
// `new_instances` before the states that use it.
void enter(ServiceRecord&, DeploymentState, WallTime at, std::string message = {},
           DeploymentWait waits_for = DeploymentWait::nothing);
// Continues with the next batch.
void begin_next_batch(ServiceRecord&, WallTime at);
// Begins to go back to the version before the deployment, which must exist.
void go_back(ServiceRecord&, WallTime at, std::string message);

// True if the deployment has no batch after the current one.
bool is_last_batch(const ServiceRecord&);

// False for instances that clients must not use: those of a blue_green version that has not
// replaced the old one, or that was given up before.
bool serves_clients(const ServiceRecord&, std::uint32_t version);

// How many instances of a version there should be now.
struct Goal {
  std::uint32_t version = 0;
  std::uint32_t count = 0;
  friend bool operator==(const Goal&, const Goal&) = default;
};
// Returns the goals of all versions that should have instances; the new version comes first.
std::vector<Goal> goals_of(const ServiceRecord&);

// The number of times that instances of this job have failed.
std::uint32_t failures_of(const JobRecord&);

}  // namespace cluster::services
