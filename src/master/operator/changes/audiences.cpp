#include "master/operator/changes/audiences.hpp"

#include <string_view>

#include "base/task/process_model.hpp"
#include "cluster/project_names.hpp"

namespace cluster::operators {
namespace {

std::string followed_name(std::string_view project) {
  return std::string(project.empty() ? default_project : project);
}

}  // namespace

Audience audience_of(const std::vector<wire::InstanceRow>& group) {
  Audience audience;
  for (const wire::InstanceRow& row : group) {
    const bool has_machine_ports = !row.task.empty() && row.machine.empty();
    if (has_machine_ports || !row.publish.empty()) return {};
    audience.insert(followed_name(project_of_name(row.service)));
    for (const std::string& client : row.allow_from)
      audience.insert(followed_name(project_of_name(client)));
  }
  return audience;
}

Audience audience_of(const wire::NetworkTask& task) {
  // Each machine keeps its own programs from such a task.
  if (!task.allow_from.empty()) return {};
  return {followed_name(task.project)};
}

void add_client_projects(const TaskSettings& settings, const AgentNetwork& of_agent,
                         std::set<std::string>& projects) {
  const NetworkMode mode = settings.network.mode;
  projects.insert(followed_name(settings.project));
  if (mode == NetworkMode::none || !uses_discovery(settings)) return;
  // Such tasks connect as programs of their machine, which no project refuses.
  if (mode == NetworkMode::host || of_agent.subnet == 0 || is_local_network(of_agent))
    projects.insert(every_project);
}

}  // namespace cluster::operators
