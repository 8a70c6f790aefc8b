// Disk quotas: the list that tells agents what to measure, and for which role it counts.
#include <algorithm>
#include <utility>

#include "api/model/built_images.hpp"
#include "base/task/spec_rules.hpp"
#include "master/parts/agents.hpp"
#include "master/parts/disk_quotas.hpp"
#include "master/state/projects.hpp"

namespace cluster::master {
namespace {

std::vector<wire::DiskOwner> owners_of_held_images(const ClusterState& state) {
  std::vector<wire::DiskOwner> images;
  for (const DocumentRecord* hold : documents_under(state, held_image_documents)) {
    const std::string path = hold->name.substr(held_image_documents.size());
    const std::size_t slash = path.find('/');
    const auto project = documents::projects.find(state, path.substr(0, slash));
    if (project && !project->role.empty() && hold->value.view() == "id " + project->id)
      images.push_back({path.substr(slash + 1), project->role});
  }
  return images;
}

}  // namespace

void DiskQuotas::note_images(const JobId& id, const JobRecord* job) {
  if (job == nullptr || is_terminal(job->state)) {
    is_list_stale_ |= job_images_.erase(id) > 0;
    return;
  }
  if (job_images_.contains(id)) return;
  for (const StageSpec& stage : job->spec.stages) {
    const auto add = [&](const std::string& image) {
      const auto built = parse_built_image(image);
      if (!built) return;
      job_images_[id].push_back({built->digest, role_of(stage)});
      is_list_stale_ = true;
    };
    add(stage.settings.image);
    for (const TaskContainer& container : stage.settings.containers) add(container.image);
  }
}

wire::DiskWatchList DiskQuotas::current_list() const {
  wire::DiskWatchList list;
  for (const auto& [name, role] : parts_.state.roles()) {
    if (role.limit.contains("disk")) list.roles.push_back(name);
  }
  if (list.roles.empty()) return list;
  for (const auto& [id, framework] : parts_.state.frameworks()) {
    if (framework.state != FrameworkRecord::State::removed)
      list.frameworks.push_back({id.value(), framework.role});
  }
  list.images = owners_of_held_images(parts_.state);
  std::set<std::pair<std::string, std::string>> running;
  for (const auto& [job, images] : job_images_) {
    for (const wire::DiskOwner& image : images) running.emplace(image.name, image.role);
  }
  for (const auto& [digest, role] : running) list.images.push_back({digest, role});
  for (const ProjectRecord& project : registry::all_projects(parts_.state.tables()))
    list.projects.push_back({project.name, project.role});
  const auto is_unlimited = [&](const wire::DiskOwner& owner) {
    return std::ranges::none_of(list.roles, [&](const std::string& limited) {
      return rules::is_role_within(owner.role, limited);
    });
  };
  std::erase_if(list.frameworks, is_unlimited);
  std::erase_if(list.images, is_unlimited);
  std::erase_if(list.projects, is_unlimited);
  return list;
}

void DiskQuotas::send_list(const AgentId& agent, Effects& effects) const {
  const SessionId session = parts_.agents.session_of(agent);
  if (session) effects.send(session, wire::AgentMessage(list_));
}

}  // namespace cluster::master
