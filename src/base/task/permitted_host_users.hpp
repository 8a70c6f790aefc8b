// Converted containers get `host_users` without their author asking for it, and most of them also
// work in a user namespace. So a caller who may not run tasks as root is warned, not refused, and
// so is one whose agents are too old for the setting.
//
// This is inline because the client and the adapters share it, and `src/base` links neither.
#pragma once

#include <string>

#include "base/task/task_needs.hpp"
#include "cluster/client.hpp"

namespace cluster {

// Returns why no agent that runs images supports `host_users`. Empty: one does, or it is unknown.
inline std::string why_no_host_users(const Client& client) {
  const auto agents = client.agent_api().list().get();
  std::string why;
  if (!agents) return why;
  for (const AgentInfo& agent : *agents) {
    if (agent.state == AgentPresence::gone || !unmet_need({"image"}, agent.features).empty())
      continue;
    why = unmet_need({"host_users"}, agent.features);
    if (why.empty()) break;
    why = "no agent supports host_users (" + agent.hostname + ": " + why + ")";
  }
  return why;
}

// Clears `host_users` where the client lacks the permission, or all agents lack the feature.
// Returns a warning if it did, and otherwise an empty text. It blocks while it asks the masters.
inline Result<std::string> drop_forbidden_host_users(const Client& client, JobSpec& job) {
  std::string warning;
  for (StageSpec& stage : job.stages) {
    if (!stage.settings.host_users) continue;
    const PermissionOptions scope{.role = stage.settings.role, .job = job.name, .user = "root"};
    std::string why;
    for (const std::string right : {"run-as", "host"}) {
      const auto check = client.access_api().check(right, scope).get();
      if (!check) return check.error();
      if (check->is_allowed) continue;
      why = "host_users needs the permission " + right +
            (right == "host" ? "" : " for the user root");
    }
    if (why.empty()) why = why_no_host_users(client);
    if (why.empty()) continue;
    stage.settings.host_users = false;
    warning =
        "runs in a user namespace, where its root has no privileges on the machine's network and "
        "devices; " +
        why;
  }
  return warning;
}

}  // namespace cluster
