#include "master/operator/features/feature_use.hpp"

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>

#include "api/model/built_images.hpp"
#include "api/model/migration.hpp"
#include "api/model/pool.hpp"
#include "api/model/project.hpp"
#include "api/model/schedule.hpp"
#include "api/model/service_volumes.hpp"
#include "api/model/volume_backups.hpp"
#include "api/rules/backup_support.hpp"
#include "base/task/process_model.hpp"
#include "master/authority/documents.hpp"
#include "master/state/document_index.hpp"

namespace cluster::operators {

namespace {

constexpr std::pair<std::string_view, FeatureId> feature_documents[] = {
    {documents::services.prefix, FeatureId::services},
    {documents::schedules.prefix, FeatureId::schedules},
    {held_image_documents, FeatureId::images},
    {backup_schedule_document, FeatureId::backups},
    {documents::volumes.prefix, FeatureId::volumes},
    {documents::volume_backups.prefix, FeatureId::volumes},
    {pki::document_prefix, FeatureId::ca},
    {documents::pools.prefix, FeatureId::pools},
    {documents::pool_machines.prefix, FeatureId::pools},
    {documents::projects.prefix, FeatureId::teams},
    {documents::migrations.prefix, FeatureId::migration},
};

bool uses_task_network(const TaskSettings& tasks) {
  const NetworkSettings& network = tasks.network;
  return network.mode == NetworkMode::cluster || network.names || !network.publish.empty() ||
         !network.aliases.empty() || !tasks.allow_from.empty();
}

IndexTerms job_feature_terms(const JobRecord& job) {
  IndexTerms terms;
  if (is_terminal(job.state)) return terms;
  for (const FeatureId feature : features_used_by(job.spec))
    terms.push_back(number_term(static_cast<std::uint64_t>(feature)));
  return terms;
}
constexpr TableIndex<JobRecord> jobs_by_feature{"jobs by feature", job_feature_terms};

IndexTerms exposure_terms(const ServiceRecord& service) {
  return ingress_routes(service).empty() ? IndexTerms() : IndexTerms{"exposed"};
}
constexpr DocumentIndex<documents::services, exposure_terms> services_by_exposure{
    "services by exposure"};

}  // namespace

FeatureSet features_used_by(const JobSpec& job, const ServiceSettings* service) {
  FeatureSet used;
  for (const StageSpec& stage : job.stages) {
    const TaskSettings& tasks = stage.settings;
    if (has_images(tasks)) used.insert(FeatureId::images);
    if (uses_task_network(tasks)) used.insert(FeatureId::network);
    if (std::ranges::count(tasks.volumes, VolumeKind::persistent, &VolumeMount::kind) > 0)
      used.insert(FeatureId::volumes);
  }
  if (service != nullptr && !ingress_routes(*service).empty()) used.insert(FeatureId::network);
  return used;
}

FeatureSet features_in_use(const ClusterState& state) {
  FeatureSet used;
  for (const auto& [prefix, feature] : feature_documents) {
    const auto first = state.documents().lower_bound(std::string(prefix));
    if (first != state.documents().end() && first->first.starts_with(prefix)) used.insert(feature);
  }
  for (const auto& [term, jobs] : state.jobs().terms(jobs_by_feature))
    used.insert(static_cast<FeatureId>(number_in_term(term)));
  if (!services_by_exposure.terms(state).empty()) used.insert(FeatureId::network);
  return used;
}

}  // namespace cluster::operators
