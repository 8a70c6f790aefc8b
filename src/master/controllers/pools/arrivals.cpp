#include "master/controllers/pools/arrivals.hpp"

#include <algorithm>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "api/model/colocation.hpp"
#include "api/model/migration.hpp"
#include "api/model/schedule.hpp"
#include "api/wire/spec_codec.hpp"
#include "base/text/base64.hpp"
#include "cluster/project_names.hpp"
#include "master/jobs/task.hpp"
#include "master/service_rules/changes.hpp"
#include "master/state/task_volumes.hpp"

namespace cluster::pools {
namespace {

const JobRecord* find_current_job(const ClusterState& state, const ServiceRecord& service) {
  const ServiceVersion* version = find_version(service, service.current);
  return version == nullptr || service.is_stopping ? nullptr : state.find(JobId(version->job));
}

// Returns the job of a service or schedule that mounts the volume.
std::optional<JobSpec> find_mounting_job(const ClusterState& state, const MigratedVolume& volume) {
  for (const VolumeBinding& binding : volume.bindings) {
    if (const auto* job =
            find_current_job(state, registry::find_service_record(state, binding.name)))
      return job->spec;
    const auto schedule = documents::schedules.find(state, binding.name);
    if (!schedule) continue;
    if (auto job = wire::decode_job_spec(from_base64(schedule->job).value_or("")))
      return *std::move(job);
  }
  return std::nullopt;
}

jobs::SetDemand demand_of_idle_volume(const ClusterState& state, const MigratedVolume& volume) {
  VolumeSet set{.volumes = {volume.name}};
  set.demand.resources = "cpus:0.01";
  const auto job = find_mounting_job(state, volume);
  if (!job) return {jobs::stand_in_for(set), {}};
  for (const PlacementRule& rule : job->stages.front().settings.placement) {
    if (rule.rule != PlacementOperator::near) set.demand.placement.push_back(rule);
  }
  return {jobs::stand_in_for(set), jobs::needs_of_stage(*job, 0)};
}

}  // namespace

void start_arriving_projects(const ClusterState& real, planner::Simulation& simulation) {
  const auto remove = [&](const std::string& name) {
    if (const DocumentRecord* document = real.documents().get(name))
      simulation.apply(RemoveDocument{name, document->revision});
  };
  std::set<std::string> projects;
  for (const auto& migration : documents::migrations.all(real)) {
    if (migration->info.state != MigrationState::receiving) continue;
    projects.insert(migration.key());
    remove(migration_documents + migration.key());
    remove(colocation_documents + migration.key());
    for (const DocumentRecord* page : documents::colocations.rows(real, migration.key() + '/'))
      remove(page->name);
  }
  if (projects.empty()) return;
  for (const auto& service : documents::services.all(real)) {
    const JobRecord* job = find_current_job(real, *service);
    if (job == nullptr || !projects.contains(std::string(project_of_name(service->name)))) continue;
    remove(document_of_volumes(service->name));  // Its homes are those of an earlier stay.
    simulation.apply(services::scale_job(*job, service->instances, simulation.now()));
  }
}

std::vector<jobs::SetDemand> demand_of_arriving_volumes(const ClusterState& state) {
  const auto has_instances = [&](const VolumeBinding& binding) {
    const auto service = documents::services.find(state, binding.name);
    return service && service->instances > 0;
  };
  std::vector<jobs::SetDemand> demands;
  for (const auto& migration : documents::migrations.all(state)) {
    if (migration->info.state != MigrationState::receiving) continue;
    for (const MigratedVolume& volume : migration->volumes) {
      if (!volume.to.empty() || std::ranges::any_of(volume.bindings, has_instances)) continue;
      demands.push_back(demand_of_idle_volume(state, volume));
      demands.back().job.id = JobId("arriving-volume-" + std::to_string(demands.size()));
    }
  }
  return demands;
}

}  // namespace cluster::pools
