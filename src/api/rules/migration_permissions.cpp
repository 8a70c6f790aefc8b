#include "api/rules/migration_permissions.hpp"

#include <utility>

#include "api/model/job.hpp"
#include "cluster/project_names.hpp"

namespace cluster::operators {

std::map<std::string, std::vector<std::string>> portable_record_kinds() {
  return {{"docker", {"configs", "images", "networks", "secrets", "volumes"}},
          {"ecs", {"definition", "family", "service"}}};
}

// A migration reads and replaces volumes, which needs the right "agents".
std::vector<registry::AccessNeed> permissions_to_migrate(const ProjectRecord& project) {
  const AccessObject object = registry::object_of(project);
  return {
      {Right::agents, {}}, {Right::view, object}, {Right::run, object}, {Right::secrets, object}};
}

std::vector<registry::AccessNeed> permissions_to_install(const ProjectWorkloads& workloads) {
  const ProjectRecord& project = workloads.project;
  std::vector<registry::AccessNeed> all = permissions_to_migrate(project);
  for (const Workload& one : workloads.all) {
    const AccessObject job{.role = role_of(one.job), .job = one.job.name, .is_job = true};
    all.push_back({Right::run, job});
    for (const StageSpec& stage : one.job.stages) {
      for (registry::AccessNeed& need : registry::needs_of(stage.settings, job)) {
        // A secret has the role of its project, which the state does not know yet.
        if (need.object.role.empty() && is_in_project(project.name, need.object.job))
          need.object.role = project.role;
        all.push_back(std::move(need));
      }
    }
  }
  return all;
}

}  // namespace cluster::operators
