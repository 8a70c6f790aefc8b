#include "formats/service_specs/service_specs.hpp"

#include <vector>

#include "api/model/image_volumes.hpp"
#include "base/task/docker_socket.hpp"

namespace cluster::jobs {

// Earlier releases created volumes at these paths, whatever the image declared.
void keep_earlier_image_mounts(const TaskSettings& tasks,
                               const std::function<bool(const std::string&)>& exists,
                               std::set<std::string>& targets) {
  for (const std::string& path :
       unmounted_volumes({"/data/db", "/data", "/var/lib/mysql", "/var/lib/postgresql"}, tasks)) {
    if (!exists(path)) continue;
    std::erase_if(targets, [&](const std::string& one) {
      return is_mounted_within(one, path) && !exists(one);
    });
    targets.insert(path);
  }
}

// Release 1.0 drops Docker's socket.
StageSpec comparable_with(const StageSpec& old, StageSpec next) {
  if (!old.settings.identity && std::erase_if(next.settings.volumes, is_docker_socket) > 0) {
    next.settings.identity = false;
    next.settings.identity_lifetime = {};
    next.settings.submitter = {};
  }
  return next;
}

}  // namespace cluster::jobs
