#include "base/task/task_identity.hpp"

#include <algorithm>

#include "base/task/docker_socket.hpp"

namespace cluster {

std::string problem_of_task_identity(const TaskSettings& settings) {
  const Duration lifetime = settings.identity_lifetime;
  if (!settings.identity && (!settings.identity_rights.empty() || lifetime != Duration()))
    return "identity_rights and identity_lifetime need identity = true";
  if (mounts_docker_socket(settings) && (!settings.identity || settings.image.empty()))
    return "a mount of ./.identity/docker.sock needs identity = true and an image; without an "
           "image, use $CLUSTER_IDENTITY/docker.sock";
  for (const std::string& right : settings.identity_rights) {
    if (std::ranges::count(task_rights, right) == 0)
      return "identity_rights has \"" + right +
             "\"; a task can have view, output, run, kill, exec and secrets";
  }
  if (lifetime != Duration() &&
      (lifetime < std::chrono::seconds(5) || lifetime > std::chrono::hours(1)))
    return "identity_lifetime must be from 5s to 1h; the agent renews the token";
  return {};
}

}  // namespace cluster
