// The permissions that calls of Mesos' operator API need, beyond `view` for anything. Pure.
#pragma once

#include <string>

#include "master/state/access_control.hpp"
#include "master/state/cluster_state.hpp"
#include "schema/mesos/master.pb.h"

namespace cluster::gateway {

// Both return why the caller may not do this; "" if it may.
std::string refusal_of_metrics(const ClusterState&, const registry::CallerRights&);
// The requests that carry out a change also check their own objects.
std::string refusal_of_change(const ClusterState&, const registry::CallerRights&,
                              const mesos::master::Call&);

// Returns the call with the id that its framework would get if the caller subscribed with that id.
mesos::master::Call with_callers_framework(const ClusterState&, const registry::CallerRights&,
                                           mesos::master::Call);

}  // namespace cluster::gateway
