// `Client::grow_volume`: deploys a version of a service in which a volume is larger.
#include "api/rules/volume_growth.hpp"
#include "client/jobs/job_finder.hpp"
#include "client/lookups/feature_objects.hpp"
#include "client/receipts.hpp"
#include "client/services/deployment_progress.hpp"
#include "client/services/deployments.hpp"
#include "client/steps/on_thread.hpp"
#include "client/volumes/volume_finder.hpp"

namespace cluster::calls {
namespace {

// Older masters cannot decode the action, so they get the deployment that it stands for.
Result<Deployment> grow_by_deployment(const Call& call, const wire::ChangeServiceRequest& request,
                                      const ChangeOptions& change) {
  const auto found = get_service_row(call, request.name).get();
  if (!found) return found.error();
  const ServiceRecord& service = found->record;
  const ServiceVersion* version = find_version(service, service.current);
  if (version == nullptr) return Error{Errc::not_found, "no deployed service " + request.name};
  const auto job = find_whole_job(call, version->job).get();
  if (!job) return job.error();
  const auto deployment = services::deployment_to_grow(service, &*job, request);
  if (!deployment) return deployment.error();
  if (const auto done = call.change<void>(*deployment, change).get(); !done) return done.error();
  const auto now = get_service_row(call, request.name).get();
  const wire::Deployed deployed = now ? infer_deploy(service, now->record) : wire::Deployed();
  return Deployment{
      .service = request.name,
      .goal = deployed.is_deploying ? DeploymentGoal::version : DeploymentGoal::instances,
      .version = deployed.version};
}

Result<Deployment> grow_volume_call(const Call& call, const std::string& volume,
                                    const std::uint64_t& bytes, const VolumeLookupOptions& options,
                                    const ChangeOptions& change) {
  const CallKey key =
      call_key(change.idempotency_key, "grow_volume", volume, bytes, options.agent, change.force);
  const auto first = recall(call, key).get();
  if (!first) return first.error();
  if (first->is_same_call)
    return deployment_in(call, std::string(first->note.view()), *first).get();
  const auto known = learn_volumes(call);
  if (!known) return known.error();
  const auto place = find_volume(*known, options.agent, volume);
  if (!place) return place.error();
  if (!place->user) {
    return Error{Errc::invalid_argument,
                 "the volume gets its size from a job file, and no completely deployed "
                 "service has it; change the size in that file"};
  }
  const std::string& service = place->user->service;
  const wire::ChangeServiceRequest request{.name = service,
                                           .action = wire::ServiceAction::grow_volume,
                                           .volume = place->user->home,
                                           .size = bytes,
                                           .wants_version = true};
  // Volumes get generations only once all masters have a version that also knows this action.
  if (request.volume.generation == 0) return grow_by_deployment(call, request, change);
  return commit_service_change(call, request, change, {.call = key.call, .note = Bytes(service)})
      .get();
}

}  // namespace
}  // namespace cluster::calls

namespace cluster {

Op<Deployment> Client::grow_volume(std::string volume, std::uint64_t bytes,
                                   VolumeLookupOptions lookup, ChangeOptions options) const {
  volume = qualified_name(project_, volume);
  if (options.idempotency_key.empty()) options.idempotency_key = lookup.idempotency_key;
  return calls::start_on_thread(*this, calls::grow_volume_call, std::move(volume), bytes,
                                std::move(lookup), std::move(options));
}

}  // namespace cluster
