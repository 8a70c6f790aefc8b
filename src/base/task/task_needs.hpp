// Says what a task needs from its agent beyond resources. An agent reports each need that it can
// meet, and why it cannot meet the others, when it registers. Masters, schedulers and agents
// compare with this list, so that a task never runs without something that it asked for.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "cluster/client/agent_parts.hpp"
#include "cluster/task_settings.hpp"

namespace cluster {

// The agent gives tasks with the mode `cluster` addresses, and enforces who may connect to them.
inline constexpr const char* need_of_task_address = "network.address";
// Every agent that has the former meets this need, also if it does not know it.
inline constexpr const char* need_of_internal_network = "network.internal";

inline constexpr const char* need_of_bind_options = "volumes.bind";  // `map_ids` and `create`.
inline constexpr const char* need_of_built_images = "image.built";
inline constexpr std::string_view built_image_prefix = "cluster://";

// In a task with an image, this volume has the writable layer.
inline bool is_root_volume(const VolumeMount& volume) {
  return volume.kind == VolumeKind::persistent && volume.target == "/";
}

// Returns sorted names: "image", "isolate.pid", "network.bridge", "volumes" ... Default settings
// need nothing.
std::vector<std::string> needs_of(const TaskSettings&);

// Returns all needs that tasks of this version can have, sorted. An agent reports each of them.
const std::vector<std::string>& all_needs();

// Returns why an agent with these features cannot run a task with these needs, for the first need
// that it lacks: "it has no image: skopeo is not installed". Empty: it can.
std::string unmet_need(const std::vector<std::string>& needs,
                       const std::vector<AgentFeature>& features);

}  // namespace cluster
