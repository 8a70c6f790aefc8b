// The cluster's state as messages of Mesos' operator API. Pure.
#pragma once

#include "adapters/operator_api/master/cluster_index.hpp"
#include "adapters/operator_api/master/master_info.hpp"
#include "schema/mesos/master.pb.h"

namespace cluster::gateway {

using MasterResponse = mesos::master::Response;

void write(const ClusterIndex&, MasterResponse::GetAgents&);
void write(const ClusterIndex&, MasterResponse::GetFrameworks&);
void write(const ClusterIndex&, MasterResponse::GetRoles&);
void write(const ClusterIndex&, MasterResponse::GetWeights&);
void write(const ClusterIndex&, MasterResponse::GetQuota&);
void write(const ClusterIndex&, MasterResponse::GetOperations&);
// Executors are tasks in the state, and no tasks for Mesos.
void write(const ClusterIndex&, MasterResponse::GetTasks&, MasterResponse::GetExecutors&);
void write(const ClusterIndex&, MasterResponse::GetState&);

// For events. `offered` may be empty.
void write(const AgentRecord&, bool is_connected, const Resources& used, const Resources& offered,
           MasterResponse::GetAgents::Agent&);
void write(const FrameworkRecord&, bool is_connected, MasterResponse::GetFrameworks::Framework&);

}  // namespace cluster::gateway
