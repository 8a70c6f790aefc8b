// Applies the right `host` to the requests that start the tasks of jobs. Pure.
#pragma once

#include "master/operator/access.hpp"
#include "master/operator/request.hpp"
#include "master/state/cluster_state.hpp"

namespace cluster::operators {

// Confines the stages that are to run without host privileges, and clears `host_network_stages`.
// The job must have its role. Admitting a request again changes nothing.
void apply_confinement(JobSpec&, const Request&, const ClusterState&);

// Adds the right `host` if the request starts tasks that have host privileges, or that can write
// the volumes of such tasks.
void add_host_needs(RequestNeeds&, const Request&, const ClusterState&, const RequestTable&);

}  // namespace cluster::operators
