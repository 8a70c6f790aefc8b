#include "master/state/volume_access.hpp"

#include "master/state/task_volumes.hpp"
#include "master/state/teams.hpp"

namespace cluster::registry {
namespace {

// Also finds the instance's volume whose name a snapshot extends.
std::optional<OwnedVolume> find_owned_origin(const ClusterState& state, std::string_view name) {
  for (; name.find('.') != name.npos; name = name.substr(0, name.rfind('.'))) {
    if (auto owned = find_owned_volume(state, name)) return owned;
  }
  return std::nullopt;
}

}  // namespace

AccessObject object_of_volume(const ClusterState& state, const std::string& name,
                              const std::string& role) {
  // A grant that names only the project must not reach the volumes of a removed team.
  if (is_of_removed_team(state.tables(), role)) return {.role = role};
  AccessObject object = object_in_project(state.tables(), name);
  if (!role.empty() && role != all_roles) object.role = role;
  // A grant for the service "db" covers "db.0.data" and its snapshots.
  for (std::string_view part = name; part.find('.') != part.npos;
       part = part.substr(0, part.rfind('.'))) {
    if (const auto service = owner_of_volume(part))
      return {.role = object.role, .job = *service, .is_job = true};
  }
  return object;
}

std::vector<AccessNeed> needs_to_manage_volume(const ClusterState& state, const Caller& caller,
                                               const std::string& name, const std::string& role) {
  const AccessControl access(state);
  if (access.allows(caller, Right::agents, {})) return {};
  const AccessObject object = object_of_volume(state, name, role);
  // The caller chooses the role of a new copy, so its project and its service count too.
  std::vector<AccessNeed> needs{{Right::run, object}};
  if (!project_of_name(name).empty())
    needs.push_back({Right::run, object_in_project(state.tables(), object.job)});
  if (const auto owned = find_owned_origin(state, name))
    needs.push_back({Right::run, object_of_volumes(state.tables(), owned->volumes)});
  if (object.role.empty()) needs.push_back({Right::agents, {}});
  return needs;
}

}  // namespace cluster::registry
