#include "master/controllers/services/requests/diff_query.hpp"

#include <algorithm>
#include <optional>
#include <utility>

#include "api/jobfile/spec_diff.hpp"
#include "api/rules/scaling_core.hpp"
#include "api/rules/scheduled_job.hpp"
#include "base/reasons/reasons.hpp"
#include "master/operator/request.hpp"
#include "master/service_rules/image_mounts.hpp"
#include "master/state/access_objects.hpp"

namespace cluster::operators {
namespace {

using jobfile::ComparedSpec;

std::optional<ServiceRecord> visible_service(const ClusterView& view, const std::string& name,
                                             const registry::CallerRights& rights) {
  const auto record = documents::services.find(view, name);
  if (!record || !rights.allows(Right::view, registry::object_of(view, *record)))
    return std::nullopt;
  return *record;
}

// The number of instances belongs to the service, so all versions get the present one.
Result<ComparedSpec> spec_of_version(const ClusterView& view, const ServiceRecord& service,
                                     std::uint32_t number, const registry::CallerRights& rights) {
  const ServiceVersion* version = find_version(service, number);
  const JobRecord* job = version == nullptr ? nullptr : view.jobs.get(JobId(version->job));
  if (job == nullptr || !rights.allows(Right::view, registry::object_of(job->spec))) {
    return Error{Errc::not_found, "service " + service.name + " has no version " +
                                      std::to_string(number) + "; `cluster versions " +
                                      service.name + "` lists them"};
  }
  ComparedSpec spec{
      .job = job->spec,
      .service = version->settings,
      .images = version->images,
      .shows_environment = rights.allows(Right::exec, registry::object_of(job->spec))};
  spec.job.stages.front().instances = service.instances;
  return spec;
}

// Returns the version that this one replaced, as far as the record shows it.
std::uint32_t replaced_version(const ServiceRecord& service, std::uint32_t number) {
  const auto& last = service.deployment;
  if (last && last->to == number && last->from != 0) return last->from;
  std::uint32_t served = 0;
  std::uint32_t previous = 0;
  for (const ServiceVersion& version : service.versions) {
    if (version.number >= number) break;
    previous = version.number;
    if (version.outcome == DeploymentState::succeeded) served = version.number;
  }
  return served != 0 ? served : previous;
}

std::vector<SpecChange> planned_schedule_changes(const ClusterView& view, const ComparedSpec& next,
                                                 const registry::CallerRights& rights) {
  const auto record = documents::schedules.find(view, next.job.name);
  if (!record) return {};
  const AccessObject object = registry::object_of(*record);
  auto job = schedules::job_of(*record);
  if (!job || !rights.allows(Right::view, object)) return {};
  const ComparedSpec stored{.job = *std::move(job),
                            .schedule = record->settings,
                            .shows_environment = rights.allows(Right::exec, object)};
  return jobfile::diff_specs(&stored, next);
}

}  // namespace

wire::AdminBody version_diff(const View& view, const wire::GetVersionDiff& request,
                             const registry::CallerRights& rights) {
  const auto service = visible_service(view.state, request.service, rights);
  if (!service) return failure(reasons::not_found("service", request.service));
  VersionDiff diff{.from = request.from, .to = request.to};
  if (diff.to == 0) diff.to = service->deployment ? service->deployment->to : service->current;
  if (diff.from == 0) diff.from = replaced_version(*service, diff.to);
  auto after = spec_of_version(view.state, *service, diff.to, rights);
  if (!after) return wire::Failure{after.error()};
  after->shows_credentials = request.show_values;
  const auto before = spec_of_version(view.state, *service, diff.from, rights);
  if (!before && diff.from != 0) return wire::Failure{before.error()};
  diff.changes = jobfile::diff_specs(before ? &*before : nullptr, *after);
  return diff;
}

std::vector<SpecChange> planned_changes(const ClusterView& view, const wire::DeployRequest& request,
                                        bool shows_values, const registry::CallerRights& rights) {
  ComparedSpec next{.job = request.job,
                    .service = request.settings,
                    .schedule = request.schedule,
                    .images = request.images,
                    .shows_credentials = shows_values};
  if (!request.schedule.times.empty()) return planned_schedule_changes(view, next, rights);
  if (request.job.kind != JobKind::service || request.job.stages.empty()) return {};
  const auto service = visible_service(view, request.job.name, rights);
  if (!service) {
    // A new service differs from its request only by its digests, and by what its image adds.
    ComparedSpec requested = next;
    for (auto& [image, digest] : requested.images) digest.clear();
    if (auto job = services::with_image_mounts(request, {}, nullptr)) next.job = *std::move(job);
    return jobfile::diff_specs(&requested, next);
  }
  const auto stored = spec_of_version(view, *service, intended_version(*service), rights);
  if (!stored) return {};
  if (auto job = services::with_image_mounts(request, {}, &stored->job.stages.front().settings))
    next.job = *std::move(job);
  if (const ScalingSettings& scaling = request.settings.scaling; !scaling.rules.empty()) {
    next.job.stages.front().instances = services::instances_to_deploy(*service, scaling);
  }
  return jobfile::diff_specs(&*stored, next);
}

}  // namespace cluster::operators
