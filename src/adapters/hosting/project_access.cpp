#include "adapters/hosting/project_access.hpp"

#include <algorithm>
#include <string_view>
#include <utility>
#include <vector>

#include "api/wire/admin_messages.hpp"
#include "master/state/access_control.hpp"
#include "master/state/access_objects.hpp"

namespace cluster::hosting {
namespace {

constexpr std::string_view project_path_prefix = "/projects/";

ProjectRecord default_record() { return {.name = std::string(default_project), .role = "*"}; }

Result<ProjectRecord> implied_project(const ClusterState& state, const Caller& caller) {
  for (const Right right : {Right::run, Right::view}) {
    if (check_project_right(state, caller, right, default_record())) return default_record();
    std::vector<ProjectRecord> usable = registry::all_projects(state.tables());
    std::erase_if(usable, [&](const ProjectRecord& project) {
      return project.is_removed || !check_project_right(state, caller, right, project);
    });
    if (usable.size() == 1) return usable.front();
    if (usable.empty()) continue;
    const std::string& first = usable.front().name;
    return Error{Errc::invalid_argument,
                 "you may use several projects; select one with the header `Cluster-Project: " +
                     first + "`, or append /projects/" + first + " to the API's address"};
  }
  if (caller.name.empty())
    return Error{Errc::permission,
                 "this cluster requires an access token; `cluster tokens make NAME` creates one"};
  return Error{Errc::permission,
               caller.name +
                   " has no project: this API needs the right \"view\" for all jobs of one; "
                   "`cluster projects create NAME` creates a project in your role"};
}

// True if the caller would see a project of this name in one of their roles. Others do not learn
// whether it exists.
bool could_see_project(const ClusterState& state, const Caller& caller, const std::string& name) {
  for (const auto& [id, grant] : state.grants()) {
    if (registry::AccessControl::concerns(grant, caller) &&
        check_project_right(state, caller, Right::view, {.name = name, .role = grant.role}))
      return true;
  }
  return false;
}

}  // namespace

std::string_view without_project(std::string_view path) {
  if (!path.starts_with(project_path_prefix)) return path;
  const std::size_t end = path.find('/', project_path_prefix.size());
  return end == path.npos ? "/" : path.substr(end);
}

std::string take_project(http::HttpRequest& request) {
  if (!request.path.starts_with(project_path_prefix))
    return std::string(request.header("cluster-project"));
  std::string name = request.path.substr(project_path_prefix.size());
  name.resize(std::min(name.find('/'), name.size()));
  request.path = std::string(without_project(request.path));
  // Whoever passes the request on with its new path keeps the selection.
  std::erase_if(request.headers, [](const auto& one) { return one.first == "cluster-project"; });
  request.headers.emplace_back("cluster-project",
                               is_project_name(name) || name == "*" ? name : "?");
  return name;
}

Result<ProjectRecord> select_project(const ClusterState& state, const Caller& caller,
                                     const std::string& name) {
  Result<ProjectRecord> project = name.empty() ? implied_project(state, caller) : default_record();
  if (!project) return project;
  bool exists = true;
  if (!name.empty() && name != default_project) {
    if (std::string problem = problem_of_project_name(name); !problem.empty())
      return Error{Errc::invalid_argument, std::move(problem)};
    const auto found = registry::find_project(state.tables(), name);
    exists = found && !found->is_removed;
    project = found.value_or(ProjectRecord{.name = name});
  }
  const auto allowed = check_project_right(state, caller, Right::view, *project);
  if (!exists && (allowed || could_see_project(state, caller, name))) {
    return Error{Errc::not_found, "there is no project " + name + "; `cluster projects create " +
                                      name + "` creates it"};
  }
  if (!allowed) return allowed.error();
  return project;
}

Result<void> check_project_right(const ClusterState& state, const Caller& caller, Right right,
                                 const ProjectRecord& project) {
  // The default project has jobs of all roles, and their names have no prefix.
  const AccessObject object = project.name == default_project
                                  ? AccessObject{.role = "*", .job = "*", .is_job = true}
                                  : registry::object_of(project);
  const auto denial = registry::AccessControl(state).denial(caller, right, object);
  if (denial.empty()) return {};
  return denial.as(Errc::permission);
}

bool is_clean_up(const wire::AdminBody& request, const std::string& project) {
  if (const auto* stop = request.get_if<wire::StopJobRequest>())
    return is_in_project(project, stop->job.value());
  if (const auto* change = request.get_if<wire::ChangeServiceRequest>()) {
    // The volume of a co-location group belongs to no service.
    return is_in_project(project, change->name.empty() ? change->volume.volume : change->name) &&
           (change->action == wire::ServiceAction::remove ||
            change->action == wire::ServiceAction::forget_volume);
  }
  if (const auto* remove = request.get_if<wire::RemoveVolume>())
    return is_in_project(project, remove->name);
  return wire::is_read_only(request);
}

}  // namespace cluster::hosting
