// Warns an administrator who has given away more than the command suggests.
#pragma once

#include <string>
#include <vector>

#include "text.hpp"

namespace cluster::app {

// `has_scope`: the grant is limited to a project, role or job.
inline void warn_of_grant(const std::vector<std::string>& rights, bool has_scope) {
  for (const std::string& right : rights) {
    if (right == "host" || right == "operator" || (has_scope && right == "admin"))
      return complain(
          "warning: in any project or role, " + right +
          " gives control of every agent's machine, and so amounts to cluster-wide admin");
    if (!has_scope && (right == "permissions" || right == "members" || right == "agents"))
      return complain("warning: " + right +
                      " reaches the data of all teams, and so amounts to admin");
  }
}

}  // namespace cluster::app
