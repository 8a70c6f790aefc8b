// Says which optional features a job, or the objects of a state, rely on. Pure.
#pragma once

#include "api/model/feature_set.hpp"
#include "api/model/service.hpp"
#include "master/state/cluster_state.hpp"

namespace cluster::operators {

FeatureSet features_used_by(const JobSpec&, const ServiceSettings* = nullptr);

// Its cost follows the changes since the last call, not the size of the state.
FeatureSet features_in_use(const ClusterState&);

}  // namespace cluster::operators
