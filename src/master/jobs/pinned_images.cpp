#include "master/jobs/pinned_images.hpp"

#include "api/model/service.hpp"

namespace cluster::jobs {

void pin_images(const ClusterState& state, const JobSpec& job,
                const std::vector<AgentFeature>* features, TaskSpec& task) {
  if (job.service.empty()) return;
  if (task.settings.image.empty() && task.settings.containers.empty()) return;
  const auto service = documents::services.find(state, job.service);
  if (!service.exists()) return;
  const ServiceVersion* version = find_version(service.or_empty(), job.version);
  const std::vector<AgentFeature> unknown;
  apply_pins(task.settings, version == nullptr ? ImagePins() : version->images,
             features == nullptr ? unknown : *features);
}

}  // namespace cluster::jobs
