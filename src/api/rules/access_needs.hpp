// The objects and rights of requests, as far as they do not depend on the cluster's state.
#pragma once

#include <string>
#include <vector>

#include "api/model/access.hpp"
#include "api/model/project.hpp"
#include "cluster/task_settings.hpp"

namespace cluster::registry {

AccessObject object_of(const ProjectRecord&);  // Its job is "shop~", which "shop~*" matches.
AccessObject object_of(const JobId&);          // A job whose role nobody knows any more.

// A secret belongs to the role that its name begins with: "web/db-password" to web.
// One of a project is named like its jobs. It has the project's role, which only the state knows.
AccessObject object_of_secret(const std::string& name);

// A right that somebody needs, and what for.
struct AccessNeed {
  Right right = Right::view;
  AccessObject object{};
  std::string cause{};   // A denial begins with this text.
  std::string advice{};  // It says what the caller can change, and precedes the advice of a grant.

  friend bool operator==(const AccessNeed&, const AccessNeed&) = default;
};

// Returns what somebody needs to run a task with these settings, beside the right to run tasks: its
// users of the machine and its secrets. `object` is that of the task.
std::vector<AccessNeed> needs_of(const TaskSettings&, const AccessObject& object);

}  // namespace cluster::registry
