// A secret or a volume can decide what a task executes. So changing one that a privileged workload
// reads needs the right `host` for that workload (ADR 0053). Pure.
//
// Each function returns that need if the caller lacks it, and otherwise nothing.
#pragma once

#include <string>
#include <vector>

#include "api/rules/access_needs.hpp"
#include "master/state/cluster_state.hpp"

namespace cluster::registry {

std::vector<AccessNeed> host_needs_of_secret(const ClusterState&, const Caller&,
                                             const std::string& name);
std::vector<AccessNeed> host_needs_of_volume(const ClusterState&, const Caller&,
                                             const std::string& name);

// Checks the volumes that a task can write. `owner` is the name of its service or schedule, if any.
std::vector<AccessNeed> host_needs_of_mounts(const ClusterState&, const Caller&,
                                             const TaskSettings&, const std::string& owner = {},
                                             JobKind = JobKind::service);

// Checks the volumes that a launched task can write, and the later stages that get its outputs.
std::vector<AccessNeed> host_needs_of_writer(const ClusterState&, const Caller&, const TaskKey&);

}  // namespace cluster::registry
