// Agents and masters share these rules for `TaskSettings::image_volumes` (ADR 0050).
#pragma once

#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/task_settings.hpp"

namespace cluster {

// The `ServiceVersion::by` of a version that only adds the image's volumes to the one before it.
inline constexpr std::string_view image_volumes_author = "the image's volumes";

// Returns the name of the persistent volume that a service mounts at `target` without naming it.
std::string anonymous_volume(std::string_view service, const std::string& target);

// True if `path` is the directory or is inside it.
bool is_mounted_within(const std::string& path, const std::string& directory);

// Returns the normalized VOLUME paths for which the task's own command has no mount.
std::set<std::string> unmounted_volumes(const std::vector<std::string>& declared,
                                        const TaskSettings&);

// Agents send this text when they are asked, and when they refuse a task that lacks these volumes.
std::string image_volumes_text(const std::set<std::string>& paths);
// Returns none for any other text.
std::optional<std::vector<std::string>> parse_image_volumes(std::string_view text);

}  // namespace cluster
