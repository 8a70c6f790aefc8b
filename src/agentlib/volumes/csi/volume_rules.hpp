// Decides under which name and how tasks may use external volumes. Nothing here asks a plug-in.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "agentlib/storage/volume_record.hpp"
#include "api/model/volume_identity.hpp"
#include "cluster/result.hpp"
#include "cluster/task.hpp"

namespace cluster::agentlib {

// Returns the name of a volume or snapshot in the storage system: "lc-db-0-data-" and a hash of
// scope and name. It has at most 63 of a-z, 0-9 and '-', which storage systems commonly accept.
// Agents find volumes again by it, so it must never change.
std::string storage_name(std::string_view scope, std::string_view name);

// Returns one mount for each external volume of a task: one that writes, if there is any.
std::vector<VolumeMount> external_volumes_of(const TaskSettings& settings);

// Fails if the instances of a service would all write to one volume that is not shared.
Result<void> check_instance(const TaskSpec& task, const VolumeMount& mount);

// Returns the record with which a task gets the volume, or why it cannot. `known` is the present
// one, which has no driver if there is none.
Result<VolumeRecord> record_for(const VolumeMount& mount, VolumeRecord known, bool has_other_users);

// Makes the record describe the volume that the masters know. Fails if this node cannot attach it.
Result<void> apply_handle(const CsiHandle&, const TextMap& node_topology, VolumeRecord&);

}  // namespace cluster::agentlib
