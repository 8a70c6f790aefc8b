#include "base/task/container_selection.hpp"

namespace cluster {

void simplify_selections(TaskSettings& settings) {
  const std::size_t all = settings.containers.size() + 1;
  for (SecretUse& secret : settings.secrets) {
    if (secret.containers.size() == all) secret.containers.clear();
  }
  for (VolumeMount& volume : settings.volumes) {
    if (volume.containers.size() != all) continue;
    if (volume.kind == VolumeKind::tmpfs && !volume.source.empty()) {
      const auto mounts = std::ranges::count(settings.volumes, volume.source, &VolumeMount::source);
      if (mounts > 1 || !volume.sub_path.empty()) continue;
      volume.source.clear();
    }
    volume.containers.clear();
  }
}

}  // namespace cluster
