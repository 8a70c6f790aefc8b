// Copies of layers for the containers of a rootless agent whose user keeps the agent's id. An
// ordinary user cannot make id-mapped mounts, so the files themselves need other owners.
//
// The copy of "LAYER/root" is "LAYER/root,UID-GID". Tasks share it, and it goes with its layer.
#pragma once

#include <stop_token>
#include <string>

#include "agentlib/container/rootless_ids.hpp"
#include "cluster/result.hpp"

namespace cluster::agentlib {

// Ends the directory names of layers that belong to subordinate ids; empty without such ids.
std::string subordinate_layer_suffix();
// False if all its files belong to the agent's user, as do those of a host program's image store.
bool has_subordinate_owners(const std::string& layer);

// Returns the path of the layer for such containers, and makes the copy if it is missing.
Result<std::string> layer_for(const KeptIds& kept, const std::string& layer,
                              const std::stop_token& cancel);

// Gives the files that `keep_files` has kept in `directory` their owners under `kept`, so that the
// container sees no change. `unrecorded` applies to a layer without a record of its ids. After a
// failure or a crash, the layer is either unchanged or complete.
Result<void> convert_writable_layer(const std::string& directory, const KeptIds& unrecorded,
                                    const KeptIds& kept, const std::stop_token& cancel);

}  // namespace cluster::agentlib
