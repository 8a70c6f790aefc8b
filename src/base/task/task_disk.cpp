#include "base/task/task_disk.hpp"

#include <algorithm>
#include <set>

#include "base/task/external_volumes.hpp"

namespace cluster {

std::uint64_t disk_of_volumes(const TaskSettings& settings) {
  constexpr std::uint64_t megabyte = 1 << 20;
  std::uint64_t sum = 0;
  std::set<std::pair<std::string_view, std::uint64_t>> counted;
  for (const VolumeMount& volume : settings.volumes) {
    if (volume.kind != VolumeKind::persistent || is_external(volume)) continue;
    // The mounts of parts, or for single containers, show one volume.
    const bool is_repeated = !counted.emplace(volume.source, volume.size_max).second;
    if (is_repeated && (!volume.sub_path.empty() || !volume.containers.empty())) continue;
    sum += volume.size_max / megabyte + (volume.size_max % megabyte == 0 ? 0 : 1);
  }
  return sum;
}

void add_disk_of_volumes(const TaskSettings& settings, Resources& resources) {
  const std::uint64_t needed = disk_of_volumes(settings);
  if (needed == 0 || resources.values().contains("disk")) return;
  resources.set("disk", Scalar::whole(static_cast<std::int64_t>(needed)));
}

std::string problem_of_volume_sizes(const TaskSettings& settings, const Resources& resources) {
  const std::uint64_t needed = disk_of_volumes(settings);
  const std::int64_t disk = std::max<std::int64_t>(resources.scalar("disk").in_thousandths(), 0);
  if (needed <= static_cast<std::uint64_t>(disk) / 1000) return {};
  return "the sizes of its volumes count towards its disk, which is too small; set disk to " +
         std::to_string(needed) + " or more";
}

}  // namespace cluster
