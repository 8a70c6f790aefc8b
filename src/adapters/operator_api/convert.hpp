// Converts the cluster's values and rows to the messages of Mesos' v1 API.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "adapters/mesos/ids.hpp"
#include "api/model/records.hpp"
#include "cluster/resources.hpp"
#include "cluster/task.hpp"
#include "cluster/types.hpp"
#include "schema/mesos/cluster.pb.h"
#include "schema/mesos/tasks.pb.h"

namespace cluster::gateway {

// Returns the id by which Mesos' clients know an agent, a framework or a task.
template <class Tag>
std::string mesos_id(const Name<Tag>& id) {
  return mesos::to_mesos_id(id.value());
}

// Frameworks with several roles have one id for Mesos' clients (mesos::role_framework_id).
inline std::string mesos_id(const FrameworkId& id) {
  return mesos::to_mesos_id(mesos::whole_framework_id(id.value()));
}
inline FrameworkId whole_framework(const FrameworkId& id) {
  return FrameworkId(std::string(mesos::whole_framework_id(id.value())));
}
// True for the further roles of a framework, which Mesos' clients do not see as frameworks.
inline bool is_further_role(const FrameworkId& id) {
  return mesos::whole_framework_id(id.value()).size() < id.value().size();
}

using ResourceList = google::protobuf::RepeatedPtrField<mesos::Resource>;
using AttributeList = google::protobuf::RepeatedPtrField<mesos::Attribute>;

// The cluster has revocable resources under names of their own: "revocable_cpus" is what Mesos'
// clients know as revocable "cpus".
inline constexpr std::string_view revocable_prefix = "revocable_";

// Appends the resources as unreserved ones. If `allocated_to` is not empty, they are allocated to
// this role.
void append(const Resources&, ResourceList& to, const std::string& allocated_to = {});

// An attribute that is a number becomes a scalar, as on Mesos' agents; any other one is a text. The
// attributes with the agent's addresses are left out.
void append(const std::map<std::string, std::string>& attributes, AttributeList& to);
// Constraints see the labels of an agent as attributes, so tools do too.
std::map<std::string, std::string> labels_and_attributes(const AgentRecord&);
// The number that an attribute stands for, if it is one.
std::optional<double> number_of(const std::string& attribute);

void write(WallTime, mesos::TimeInfo&);
double seconds_of(WallTime);  // Since 1970.
void write(const MaintenanceWindow&, mesos::Unavailability&);

mesos::TaskState state_of(TaskState);
std::optional<mesos::TaskStatus::Reason> reason_of(std::string_view reason);
void write(const TaskStatus&, mesos::TaskStatus&);

std::string agent_pid(const AgentRecord&);  // "slave(1)@10.0.0.7:5051"
void write_url(const std::string& hostname, const Endpoint& http, bool is_https, mesos::URL&);
void write(const AgentRecord&, mesos::AgentInfo&);

// Frameworks that did not subscribe through the gateway have no FrameworkInfo of their own, and get
// one with what the cluster knows.
void write(const FrameworkRecord&, mesos::FrameworkInfo&);

}  // namespace cluster::gateway
