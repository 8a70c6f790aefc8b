#include "master/jobs/pinned_images.hpp"

#include "api/model/service.hpp"

namespace cluster::jobs {

void pin_images(const ClusterState& state, const JobSpec& job,
                const std::vector<AgentFeature>* features, TaskSpec& task) {
  if (task.settings.image.empty() && task.settings.containers.empty()) return;
  const std::vector<AgentFeature> unknown;
  const std::vector<AgentFeature>& known = features == nullptr ? unknown : *features;
  if (job.service.empty()) {
    if (const JobRecord* record = state.find(job.id))
      apply_pins(task.settings, record->images, known);
    return;
  }
  const auto service = documents::services.find(state, job.service);
  if (const ServiceVersion* version = find_version(service.or_empty(), job.version))
    apply_pins(task.settings, version->images, known);
}

}  // namespace cluster::jobs
