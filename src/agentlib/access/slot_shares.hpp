// Shares an agent's exec sessions, volume operations and image uploads while permissions are on.
//
// Agents know no teams. The owner of a task or volume is its top-level role, so that subroles and
// further projects add nothing to a share, or its project if no role is stored.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "agentlib/history/job_owner.hpp"
#include "api/model/task_key.hpp"
#include "base/task/framework_names.hpp"
#include "cluster/project_names.hpp"
#include "cluster/result.hpp"

namespace cluster::agentlib {

inline std::string slot_owner(const std::string& role, std::string_view project) {
  if (!role.empty() && role != "*") return "the role " + role.substr(0, role.find('/'));
  return "the project " + std::string(project.empty() ? default_project : project);
}

// It reads a file. The key must be safe.
inline std::string slot_owner_of_task(const std::string& agent_directory, const TaskKey& key) {
  const std::string_view project = project_of_framework(key.framework.value());
  return slot_owner(stored_job_role(agent_directory, key),
                    project.empty() ? project_of_name(key.task.value()) : project);
}

// An owner gets at most half of the slots that the others leave.
inline Result<void> check_slot_share(const std::string& owner, std::size_t held, std::size_t unused,
                                     const char* slots) {
  if (held == 0 || held < unused) return {};
  return Error{Errc::overloaded, owner + " has its share of " + std::to_string(held) + " " + slots +
                                     " on this agent; try again when one has ended"};
}

}  // namespace cluster::agentlib
