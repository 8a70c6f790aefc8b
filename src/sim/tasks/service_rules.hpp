// Computes from a service's record alone what must hold for it: src/master/controllers/services is
// what is tested, so its own arithmetic cannot be the judge.
#pragma once

#include <cstdint>
#include <string>

#include "api/model/service.hpp"
#include "master/state/cluster_state.hpp"

namespace cluster::sim {

// Returns how many instances must always be ready.
std::uint32_t ready_min_of(const ServiceRecord&);
// True if no other version may run beside this job, because of a volume to which its tasks write.
bool runs_alone(const JobRecord&);
// True if a version that has instances, or gets some, runs alone.
bool has_lone_version(const ClusterState&, const ServiceRecord&);
// True if clients use the instances of this version.
bool is_used(const ServiceRecord&, std::uint32_t version);
// Returns the rules that scale the service; null: there are none.
const ScalingSettings* scaling_of(const ServiceRecord&);
// True if the service's rules have changed its number of instances.
bool is_scaled_by_rules(const ServiceRecord& before, const ServiceRecord& after);

// Returns what is wrong with a record that was just stored; empty if it is right. `before` is null
// if the service is new.
std::string problem_of_change(const ClusterState&, const ServiceRecord* before,
                              const ServiceRecord& after);

}  // namespace cluster::sim
