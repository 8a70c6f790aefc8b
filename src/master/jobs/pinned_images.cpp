#include "master/jobs/pinned_images.hpp"

#include "api/model/service.hpp"

namespace cluster::jobs {

void PinnedImages::apply(const ClusterState& state, const JobSpec& job,
                         const std::vector<AgentFeature>* features, TaskSpec& task) {
  constexpr std::size_t known_max = 1000;
  if (job.service.empty()) return;
  if (task.settings.image.empty() && task.settings.containers.empty()) return;
  const DocumentRecord* document = state.documents().get(document_of_service(job.service));
  if (document == nullptr) return;
  if (known_.size() > known_max) known_.clear();
  Known& known = known_[job.id];
  if (known.revision != document->revision) {
    const auto service = parse_service_record(document->value.view());
    const ServiceVersion* version = service ? find_version(*service, job.version) : nullptr;
    known.revision = document->revision;
    known.pins = version == nullptr ? ImagePins() : version->images;
  }
  const std::vector<AgentFeature> unknown;
  apply_pins(task.settings, known.pins, features == nullptr ? unknown : *features);
}

}  // namespace cluster::jobs
