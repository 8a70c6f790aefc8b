#include "api/rules/access_needs.hpp"

#include <utility>

#include "cluster/project_names.hpp"

namespace cluster::registry {

AccessObject object_of(const ProjectRecord& project) {
  return {.role = project.role, .job = project.name + project_separator, .is_job = true};
}

AccessObject object_of(const JobId& job) { return {.job = job.value(), .is_job = true}; }

AccessObject object_of_secret(const std::string& name) {
  return project_of_name(name).empty() ? AccessObject{.role = name} : object_of(JobId(name));
}

std::vector<AccessNeed> needs_of(const TaskSettings& settings, const AccessObject& object) {
  std::vector<AccessNeed> needs;
  const auto add_user = [&](const std::string& user) {
    if (user.empty()) return;
    AccessObject as_user = object;
    as_user.user = user;
    needs.push_back({Right::run_as, std::move(as_user)});
  };
  // The users of an image exist only in its user namespace.
  const bool has_machine_users = settings.image.empty() || settings.host_users;
  if (has_machine_users) add_user(settings.user);
  // Groups of the machine, such as "disk", are as powerful as root.
  if (settings.host_users || (settings.image.empty() && !settings.groups.empty())) add_user("root");
  for (const TaskContainer& container : settings.containers) {
    if (settings.host_users || (has_machine_users && container.image.empty()))
      add_user(container.user);
  }
  for (const VolumeMount& volume : settings.volumes) {
    if (const std::string& secret = volume.backup.credentials_secret; !secret.empty())
      needs.push_back({Right::secrets, object_of_secret(secret)});
  }
  for (const SecretUse& secret : settings.secrets) {
    needs.push_back({Right::secrets, object_of_secret(secret.name)});
  }
  return needs;
}

}  // namespace cluster::registry
