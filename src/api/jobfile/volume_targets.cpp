#include "api/jobfile/volume_targets.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "base/field_json.hpp"

namespace cluster::jobfile {
namespace {

// True if the absolute target is where the task finds the files.
bool is_mounted_at_target(const TaskSettings& settings, const VolumeMount& volume) {
  const auto has_image = [](const auto& one) { return !one.image.empty(); };
  return has_image(settings) || std::ranges::any_of(settings.containers, has_image) ||
         (volume.kind == VolumeKind::host && volume.source == volume.target);
}

}  // namespace

std::string resolve_volume_targets(TaskSettings& settings) {
  std::string problem;
  if (!settings.image.empty()) return problem;
  for (VolumeMount& volume : settings.volumes) {
    std::string& target = volume.target;
    if (target.starts_with('/')) {
      if (!problem.empty() || is_mounted_at_target(settings, volume)) continue;
      problem = fmt::format(
          "volumes[{1}].target is {0}, but a task without an image has its volumes in its "
          "sandbox; write .{0} there and in the program, or set `image`",
          target, &volume - settings.volumes.data());
      continue;
    }
    // In "data:10GiB" and "data:ro" the target was forgotten, so they remain errors.
    std::uint64_t size = 0;
    if (target.empty() || target == "." || target == "ro" || target == "rw" ||
        fields::read_size(target, size))
      continue;
    target.replace(0, target.starts_with("./") ? 2 : 0, "/");
  }
  return problem;
}

TaskSettings with_written_targets(TaskSettings settings) {
  for (VolumeMount& volume : settings.volumes) {
    if (volume.target.starts_with('/') && !is_mounted_at_target(settings, volume))
      volume.target.insert(0, 1, '.');
  }
  return settings;
}

}  // namespace cluster::jobfile
