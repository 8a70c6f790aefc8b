// Describes types of other folders that messages contain, for field_codec.hpp: the fields of
// structs in public headers, and types that have their own functions (custom_forms.cpp).
#pragma once

#include "api/model/commands.hpp"
#include "api/model/service.hpp"
#include "base/shape.hpp"
#include "cluster/log.hpp"
#include "cluster/members.hpp"
#include "cluster/metrics.hpp"
#include "cluster/node_status.hpp"
#include "cluster/task.hpp"
#include "cluster/usage.hpp"

namespace cluster {

constexpr TaskState last_value(TaskState) { return TaskState::dropped; }
constexpr MemberRole last_value(MemberRole) { return MemberRole::learner; }
constexpr NodeState last_value(NodeState) { return NodeState::closed; }
constexpr Metric::Kind last_value(Metric::Kind) { return Metric::Kind::histogram; }

CLUSTER_FIELDS_OF(Endpoint, host, port);
CLUSTER_FIELDS_OF(JobRef, job, stage, index, attempt);
CLUSTER_FIELDS_OF(TaskExit, code, signal);
CLUSTER_FIELDS_OF(TypedReason, name, values);
CLUSTER_FIELDS_OF(TaskKey, framework | may_be_empty, task | may_be_empty);
CLUSTER_FIELDS_OF(TaskDetails::Step, state, at);
CLUSTER_FIELDS_OF(SealedValue, key, data);
CLUSTER_FIELDS_OF(Entry, position, data);

CLUSTER_FIELDS_OF(AddMember, endpoint, role);
CLUSTER_FIELDS_OF(SetMemberRole, id, role);
CLUSTER_FIELDS_OF(SetMemberEndpoint, id, endpoint);
CLUSTER_FIELDS_OF(RemoveMember, id);
CLUSTER_FIELDS_OF(Members, since, members);

CLUSTER_FIELDS_OF(NetworkUsage, received_bytes, received_packets, received_errors, received_dropped,
                  sent_bytes, sent_packets, sent_errors, sent_dropped);
CLUSTER_FIELDS_OF(TaskPressure, cpu, memory, io);
CLUSTER_FIELDS_OF(TaskUsage, framework, task, name, job | may_be_empty, resources, at, cpu_user,
                  cpu_system, cpu_periods, cpu_periods_throttled, cpu_throttled, memory_bytes,
                  memory_limit_bytes, memory_anonymous_bytes, memory_file_bytes, processes, threads,
                  read_bytes, written_bytes, network, pressure);

template <>
struct Alternatives<ClusterCommand> : ClusterCommands {};

namespace shapes {

template <>
struct Description<Resources> : Custom {};
template <>
struct Description<Error> : Custom {};
template <>
struct Description<TaskStatus> : Custom {};
template <>
struct Description<JobSpec> : Custom {};
template <>
struct Description<JoinToken> : Custom {};
template <>
struct Description<std::array<std::uint8_t, 32>> : Custom {};  // A hash.
template <>
struct Description<JobRecord> : Custom {};
template <>
struct Description<LaunchTask> : Custom {};
template <>
struct Description<EndTask> : Custom {};
template <>
struct Description<LaunchTasks> : Custom {};
template <>
struct Description<EndTasks> : Custom {};
template <>
struct Description<Audited> : Custom {};  // Contains a command.

}  // namespace shapes
}  // namespace cluster
