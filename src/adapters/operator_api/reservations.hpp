// Reserved resources and persistent volumes in Mesos' messages.
#pragma once

#include <string>
#include <vector>

#include "adapters/operator_api/convert.hpp"
#include "api/model/agent_resources.hpp"
#include "cluster/result.hpp"

namespace cluster::gateway {

// Mesos has described reservations in two ways.
enum class ReservationForm {
  older,  // `role` and `reservation`, which cannot describe reservations within others.
  newer,  // `reservations`
  both    // As in responses for operators.
};

// Appends everything. If `allocated_to` is not empty, the resources are allocated to this role.
void append(const AgentResources&, ResourceList& to, ReservationForm,
            const std::string& allocated_to = {});
// Removes what frameworks that know only the older form cannot see.
void remove_refined(AgentResources&);

// Returns all that the agent has, by its reservations.
AgentResources all_of(const AgentRecord&);

// Reads either form. Adds up resources of the same name and leaves out empty ones. Fails for kinds
// that the cluster does not have; the error is for the framework.
Result<AgentResources> read_resources(const ResourceList&);
// True if any of them is reserved, or may be.
bool has_reserved(const ResourceList&);

// These return operations without ids, to be performed in order.
using Operations = std::vector<OperationRecord>;
// They reserve, unreserve, create or destroy all of these resources.
Result<Operations> operations_on(const ResourceList&, OperationRecord::Kind);
// They move resources from one reservation to another, or reserve them if `source` is empty.
Result<Operations> operations_to_reserve(const ResourceList& source, const ResourceList& target);
// They change the size of a volume.
Result<Operations> operations_to_grow(const mesos::Resource& volume,
                                      const mesos::Resource& addition);
Result<Operations> operations_to_shrink(const mesos::Resource& volume,
                                        const mesos::Value::Scalar& subtract);

}  // namespace cluster::gateway
