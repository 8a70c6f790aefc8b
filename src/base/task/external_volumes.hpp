// The rules for volumes that CSI plug-ins provide (docs/applications/csi-volumes.md). Those that
// return a text say what is wrong and what would be right, or return an empty one.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "cluster/task_settings.hpp"

namespace cluster {

inline bool is_external(const VolumeMount& volume) { return !volume.csi.driver.empty(); }
// True for an external volume that must never be mounted on two machines.
inline bool has_one_writer(const VolumeMount& volume) {
  return is_external(volume) && !volume.read_only && !volume.shared;
}

inline constexpr std::string_view driver_name_form = "up to 63 letters, digits, '.', '_' and '-'";
bool is_driver_name(std::string_view name);

// An agent has this feature if it has any plug-in, and one more for each of them.
inline constexpr std::string_view need_of_plugins = "volumes.csi";
std::string need_of_driver(std::string_view driver);

std::string problem_of_external_volumes(const TaskSettings&);
// Only the masters' care for ordered services keeps a second writer away from a volume.
std::string problem_of_external_writers(const TaskSettings&, std::uint32_t instances);

}  // namespace cluster
