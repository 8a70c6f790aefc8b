#include "api/jobfile/volume_targets.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "base/field_json.hpp"

namespace cluster::jobfile {

std::vector<std::string> resolve_volume_targets(TaskSettings& settings) {
  std::vector<std::string> warnings;
  if (!settings.image.empty()) return warnings;
  const bool has_image =
      std::ranges::any_of(settings.containers, [](const auto& one) { return !one.image.empty(); });
  for (VolumeMount& volume : settings.volumes) {
    std::string& target = volume.target;
    if (target.starts_with('/')) {
      if (has_image || (volume.kind == VolumeKind::host && volume.source == target)) continue;
      warnings.push_back(
          fmt::format("warning: no volume is mounted at {0}: a task without an image finds it at "
                      ".{0} in its sandbox. Use that relative path as the target and in the "
                      "program, or set `image` to mount it at {0}",
                      target));
      continue;
    }
    // In "data:10GiB" and "data:ro" the target was forgotten, so they remain errors.
    std::uint64_t size = 0;
    if (target.empty() || target == "." || target == "ro" || target == "rw" ||
        fields::read_size(target, size))
      continue;
    target.replace(0, target.starts_with("./") ? 2 : 0, "/");
  }
  return warnings;
}

}  // namespace cluster::jobfile
