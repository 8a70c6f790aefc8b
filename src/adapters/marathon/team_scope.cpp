#include "adapters/marathon/team_scope.hpp"

#include <algorithm>
#include <array>
#include <vector>

#include "adapters/hosting/project_access.hpp"
#include "adapters/marathon/path_id.hpp"
#include "base/reasons/reasons.hpp"
#include "cluster/project_names.hpp"
#include "master/state/host_policy.hpp"
#include "master/state/projects.hpp"

namespace cluster::marathon {
namespace {

// The first of these that a caller has decides about the implied project.
constexpr std::array scope_rights = {Right::run, Right::view, Right::kill};

constexpr const char* selection_advice =
    "append /projects/NAME to the API's address, or send the header `Cluster-Project: NAME`";

std::string project_of_grants(const ClusterState& state,
                              const std::vector<const GrantRecord*>& grants) {
  for (const Right right : scope_rights) {
    std::set<std::string> projects;
    for (const GrantRecord* grant : grants) {
      const auto gives_right = [&](const std::string& name) {
        return rights_named(name).has(right);
      };
      if (std::ranges::none_of(grant->rights, gives_right)) continue;
      const std::string_view name = project_of_name(grant->job);
      if (name.empty() || name == default_project) return {};
      const auto project = registry::find_project(state.tables(), name);
      if (project && !project->is_removed) projects.emplace(name);
    }
    if (projects.size() == 1) return *projects.begin();
    if (!projects.empty()) return std::string(every_project);
  }
  return {};
}

}  // namespace

bool TeamScope::may_run(const std::string& name, const std::string& its_role) const {
  return rights.allows(Right::run, {.role = its_role, .job = name, .is_job = true});
}

std::set<std::string> TeamScope::roles_for(const std::string& name) const {
  if (may_run(name, "")) return {};
  std::set<std::string> usable = roles;
  std::erase_if(usable, [&](const std::string& one) { return !may_run(name, one); });
  return usable;
}

std::string TeamScope::implied_role(const std::string& name) const {
  if (!project.empty()) return project_role == "*" ? "" : project_role;
  const std::set<std::string> usable = roles_for(name);
  return usable.size() == 1 ? *usable.begin() : "";
}

Error TeamScope::explained(Error error) const {
  const Caller& caller = rights.caller();
  const bool is_member = !roles.empty() || !rights.only_project().empty();
  if (error.reason != reasons::missing_right || caller.workload || !is_member) return error;
  const std::string right = error.reason.value("right");
  const std::string job = error.reason.value("job");
  const bool has_it_elsewhere = std::ranges::any_of(
      scope_rights, [&](Right one) { return to_string(one) == right && rights.allows_some(one); });
  if (!has_it_elsewhere || job.empty()) return error;
  const std::string its(project_of_name(job));
  error.context = caller.name + " lacks " + reasons::missing_right(right).text + " for " +
                  (unqualified_name(job).empty() ? "project " + its : job) + "; ";
  const std::size_t usable = its.empty() ? roles_for(job).size() : 0;
  if (usable == 1) error.context += "it is not in your role, so choose another name, or ";
  if (usable > 1) error.context += "you have several roles, and none is implied, so ";
  error.context += std::string("select a project of yours: ") + selection_advice;
  return error;
}

Result<TeamScope> select_scope(const ClusterState& state, const Caller& caller,
                               const std::string& named) {
  TeamScope scope{.project = named,
                  .rights = registry::AccessControl(state).rights_of(caller),
                  .confines = registry::is_shared_cluster(state)};
  std::vector<const GrantRecord*> grants;
  for (const auto& [id, grant] : state.grants()) {
    if (caller.is_trusted || !registry::AccessControl::concerns(grant, caller)) continue;
    grants.push_back(&grant);
    if (!grant.role.empty() && !grant.role.ends_with('*')) scope.roles.insert(grant.role);
  }
  if (caller.workload && !caller.workload->role.empty()) scope.roles = {caller.workload->role};
  if (named.empty())
    scope.project = caller.workload ? caller.workload->project : project_of_grants(state, grants);
  if (scope.project == default_project) scope.project.clear();
  if (scope.project.empty() || scope.project == every_project) return scope;
  // A grant for some names of the project is enough, because each object is checked.
  const auto project = registry::find_project(state.tables(), scope.project);
  const bool is_usable =
      project && !project->is_removed && std::ranges::any_of(scope_rights, [&](Right right) {
        return scope.rights.may_allow_jobs(right, project->name, project->role);
      });
  const auto selected = is_usable ? Result<ProjectRecord>(*project)
                                  : hosting::select_project(state, caller, scope.project);
  if (!selected) return scope.explained(selected.error());
  scope.project_role = selected->role;
  return scope;
}

Error project_needed() {
  return {Errc::invalid_argument,
          std::string("you see several projects, and a change needs one: ") + selection_advice};
}

std::optional<std::string> id_in_project(std::string_view project, std::string_view service) {
  if (project != every_project && !is_in_project(project, service)) return std::nullopt;
  auto id = id_of(unqualified_name(service));
  if (!id || project != every_project) return id;
  return "/" + qualified_name(project_of_name(service), id->substr(1));
}

}  // namespace cluster::marathon
