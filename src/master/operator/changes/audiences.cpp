#include "master/operator/changes/audiences.hpp"

#include <algorithm>
#include <string_view>

#include "base/task/process_model.hpp"
#include "base/task/task_template.hpp"
#include "cluster/project_names.hpp"

namespace cluster::operators {
namespace {

std::string followed_name(std::string_view project) {
  return std::string(project.empty() ? default_project : project);
}

// A template may list the instances of any project, and only the agent reads its `source`.
bool may_list_other_projects(const ConfigTemplate& one) {
  if (!one.source.empty()) return true;
  if (one.text.find(project_separator) == std::string::npos) return false;
  const auto parsed = parse_task_template(one.text);
  return !parsed || std::ranges::any_of(parsed->parts(), [](const TemplatePart& part) {
    return part.kind != TemplatePart::Kind::text &&
           part.text.find(project_separator) != std::string::npos;
  });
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
  if (std::ranges::any_of(settings.templates, may_list_other_projects))
    projects.insert(every_project);
  if (mode == NetworkMode::none || !uses_discovery(settings)) return;
  // Such tasks connect as programs of their machine, which no project refuses.
  if (mode == NetworkMode::host || of_agent.subnet == 0 || is_local_network(of_agent))
    projects.insert(every_project);
}

}  // namespace cluster::operators
