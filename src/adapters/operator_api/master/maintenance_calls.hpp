// Translates the calls of Mesos' operator API about the maintenance of machines. Pure.
#pragma once

#include "adapters/operator_api/master/master_changes.hpp"
#include "api/model/access.hpp"
#include "cluster/result.hpp"

namespace cluster::gateway {

// Takes UPDATE_MAINTENANCE_SCHEDULE, START_MAINTENANCE or STOP_MAINTENANCE. The leader checks the
// permission `agents` before it validates the request.
Changes maintenance_changes(const mesos::master::Call&, const ClusterState&);

bool reads_maintenance(const mesos::master::Call&);
// Answers such a call. Fails unless the caller, who must be identified, may list agents.
Result<mesos::master::Response> read_maintenance(const mesos::master::Call&, const ClusterState&,
                                                 const Caller&);

}  // namespace cluster::gateway
