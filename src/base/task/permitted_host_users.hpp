// Converted containers get `host_users` without their author asking for it, and most of them also
// work in a user namespace. So a caller who may not run tasks as root is warned, not refused.
//
// This is inline because the client and the adapters share it, and `src/base` links neither.
#pragma once

#include <string>

#include "cluster/client.hpp"

namespace cluster {

// Clears `host_users` where the client lacks the permission. Returns a warning if it did, and
// otherwise an empty text. It blocks while it asks the masters.
inline Result<std::string> drop_forbidden_host_users(const Client& client, JobSpec& job) {
  std::string warning;
  for (StageSpec& stage : job.stages) {
    if (!stage.settings.host_users) continue;
    const PermissionOptions scope{.role = stage.settings.role, .job = job.name, .user = "root"};
    const auto check = client.check_permission("run-as", scope).get();
    if (!check) return check.error();
    if (check->is_allowed) continue;
    stage.settings.host_users = false;
    warning =
        "runs in a user namespace, where its root has no privileges on the machine's network and "
        "devices; host_users needs the permission run-as for the user root";
  }
  return warning;
}

}  // namespace cluster
