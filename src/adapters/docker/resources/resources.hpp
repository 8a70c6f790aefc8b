// Docker's networks and volumes. A network is a segment of the project's task network, and a volume
// is a persistent volume, which the first task that mounts it creates.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "adapters/docker/common/request.hpp"
#include "adapters/docker/resources/attachments.hpp"
#include "adapters/docker/resources/objects.hpp"

namespace cluster::docker {

Routes network_routes();
Routes volume_routes();

// These include bridge, host and none.
Result<std::vector<StoredObject>> list_networks(const Scope&);
Result<NetworkAttachment> find_network(const Scope&, const std::string& name);

// True if the name has the form of a generated one. Users choose such names too, so this never
// justifies a deletion.
bool is_anonymous_name(const std::string& volume);
// True if the volume is known to have been created without a name. Docker's label does not prove
// it, because earlier versions gave that to every volume with such a name.
bool is_anonymous_volume(const StoredObject&);
// Creates the missing volumes, and applies their options to the mounts. Tasks with volumes join the
// co-location group, so that they see the same data; without one, each agent has its own volumes.
Result<void> create_mounted_volumes(const Scope&, TaskSettings&, const VolumeDefinitions&,
                                    const std::string& group = {});
// Removes the anonymous volumes that a container has left, unless something else uses them.
Result<void> remove_anonymous_volumes(const Scope&, const TaskSettings&);

// True if agents let the scope's client list and delete volumes.
Result<bool> may_delete_volumes(const Scope&);
struct DestroyedVolumes {
  std::vector<std::string> names{};
  std::uint64_t bytes = 0;
  std::vector<Error>
      foreign{};  // One for each volume that stays, because its data is not Docker's.
};
// Deletes unused volumes. The right `run` for the project suffices.
Result<DestroyedVolumes> destroy_volumes(const Scope&, const std::vector<StoredObject>&,
                                         bool is_forced);
// Carries out the deletions that `destroy_volumes` has left to the leader.
void clean_up_volumes(const Scope&);

// Maps "network/ID", "volume/NAME", "secret/ID" and "config/ID" to one container or service that
// uses the object.
Result<Labels> find_object_users(const Scope&);
Result<void> check_unused(const Result<Labels>& users, const StoredObject&);
// Evaluates the filter `dangling`, and looks for users only if that is set.
Result<void> filter_dangling(const Scope&, const Filters&, std::vector<StoredObject>&);

}  // namespace cluster::docker
