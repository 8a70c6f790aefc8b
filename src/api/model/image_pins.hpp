// A batch or a version of a service pins the digests of its images, so all of its tasks run the
// same content although tags move. The job keeps the names that its user wrote; the digests
// are added to each task when it is placed.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/task/task_needs.hpp"
#include "cluster/task_settings.hpp"

namespace cluster {

using ImagePins = std::map<std::string, std::string>;  // Digests by the names of images.

// Replaces the digest of an image whose name means different content on different agents.
inline constexpr std::string_view digest_varies = "varies";

// Agents with this feature resolve names to digests, and accept digests of local images.
inline constexpr std::string_view feature_image_digests = "image.digests";

// True for "sha256:" and 64 digits: such a digest can be part of a path.
bool is_digest(std::string_view text);
// True for layouts and archives on an agent's machine.
bool is_local_image(std::string_view name);

// Returns the sorted names of the images of a task and its containers that have no digest, neither
// in their names nor in `pins`.
std::vector<std::string> unpinned_images(const TaskSettings&, const ImagePins& pins);

// Returns `wire::DeployRequest::images` for a deployment that must not look up any tag.
ImagePins kept_images(const TaskSettings&, ImagePins pins);

// Appends the digests to the names of images, as far as an agent with these features accepts them.
void apply_pins(TaskSettings&, const ImagePins&, const std::vector<AgentFeature>&);

}  // namespace cluster
