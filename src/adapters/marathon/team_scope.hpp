// The project and role of a request to the API of Marathon or Chronos, whose clients know neither
// projects nor grants. Pure.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "api/model/access.hpp"
#include "cluster/result.hpp"
#include "master/state/access_control.hpp"
#include "master/state/cluster_state.hpp"

namespace cluster::marathon {

// In place of a project's name, this selects all that the caller may view. They are read-only.
inline constexpr std::string_view every_project = "*";

// Any thread may use a copy.
struct TeamScope {
  std::string project{};  // Empty: the default project.
  std::string project_role{};
  std::set<std::string> roles{};  // The roles that the caller's grants name.
  registry::CallerRights rights = registry::CallerRights::everything();
  bool confines = false;  // The cluster is shared.

  bool may_run(const std::string& name, const std::string& its_role) const;
  // Returns the role of a service or schedule whose definition names none: that of the project, or
  // else the only one in which the caller may run it. Empty: the default role.
  std::string implied_role(const std::string& name) const;
  // Returns the implied role that does not depend on a name.
  std::string role() const { return implied_role("*"); }
  // Returns the roles in which the caller may run it, unless the default role is among them.
  std::set<std::string> roles_for(const std::string& name) const;
  // Replaces the advice of a denial where it needs options of the command line.
  Error explained(Error) const;
};

// `named` is the project that the request names. Without one, callers whose grants reach into the
// default project get that. Others get their only project, or else `every_project`.
Result<TeamScope> select_scope(const ClusterState&, const Caller&, const std::string& named);

// Returns the error for a change in `every_project`.
Error project_needed();

// Returns the app's id among those of `project`, or none if the service is no app there. In
// `every_project` it has the service's prefix: "/blog~web".
std::optional<std::string> id_in_project(std::string_view project, std::string_view service);

}  // namespace cluster::marathon
