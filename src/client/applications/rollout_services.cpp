#include "client/applications/rollout_services.hpp"

#include <algorithm>
#include <utility>

#include "base/bytes/sha256.hpp"
#include "client/applications/service_states.hpp"
#include "client/lookups/feature_objects.hpp"
#include "client/services/deployments.hpp"
#include "client/start.hpp"
#include "client/teams/service_order.hpp"
#include "cluster/text.hpp"

namespace cluster::calls {

Result<DeployedServices> read_deployed_services(const ApplicationRun& run) {
  DeployedServices services;
  const auto needs_them = [](const auto& job) { return job.runs_again || job.stops_early; };
  if (std::ranges::none_of(run.spec.jobs, needs_them)) return services;
  const auto rows = services_of_project(run.call);
  if (!rows) return rows.error();
  for (const wire::ServiceRow& row : *rows) services[plain_service_name(row)] = row;
  return services;
}

JobSpec with_inputs_digest(const ApplicationRun& run, const ApplicationJob& job,
                           const JobIdsByName& dependencies) {
  JobSpec spec = job.spec;
  for (StageSpec& stage : spec.stages) {
    std::string inputs;
    for (const SecretUse& use : stage.settings.secrets) {
      const auto set = run.secret_times.find(run.key(use.name));
      inputs += utc_text(set == run.secret_times.end() ? WallTime() : set->second);
    }
    for (const ApplicationDependency& dependency : job.after) {
      if (dependency.restarts) inputs += dependencies.at(dependency.name) + " ";
    }
    if (!inputs.empty())
      stage.command.environment["CLUSTER_INPUTS_DIGEST"] = sha256_hex(inputs).substr(0, 16);
  }
  return spec;
}

Result<Deployment> deploy_application_service(const ApplicationRun& run, const ApplicationJob& job,
                                              JobSpec spec) {
  return start(run.client, deploy_service, with_group_sizes(run.spec, std::move(spec)),
               {.force = run.options.force}, image_pins_of(run, job))
      .get();
}

Result<ChangePlan> plan_application_service(const ApplicationRun& run, const ApplicationJob& job,
                                            JobSpec spec) {
  auto plan = start(run.client, plan_change, with_group_sizes(run.spec, std::move(spec)), {},
                    image_pins_of(run, job))
                  .get();
  if (!plan || run.options.force || plan->refusal.empty()) return plan;
  return Error{Errc::failed, plan->refusal};
}

Result<Deployment> restart_or_join(const ApplicationRun& run, const ServiceRecord& service) {
  auto own = run.client.service_api().restart(service.name, {.force = run.options.force}).get();
  if (own || own.error().code != Errc::invalid_argument) return own;
  const auto row = start(run.client, get_service_row, service.name).get();
  if (!row) return row.error();
  const auto& other = row->record.deployment;
  if (!other || (other == service.deployment && !is_deploying(service))) return own;
  return Deployment{.service = service.name, .goal = DeploymentGoal::version, .version = other->to};
}

Result<void> check_service_returns(const wire::ServiceRow& row, Duration waited) {
  const auto stop = stop_of_service(row.record);
  if (stop && stop->cause == ScalingCause::dependency_update &&
      waited < intended_settings(row).deployment.deadline)
    return {};
  return Error{Errc::failed, "somebody has stopped the service"};
}

Result<void> abandon_deployment(const Client& client, const ServiceRecord& service,
                                const DeploymentSettings& settings) {
  if (!service.deployment) return {};
  const bool goes_back = settings.rollback && service.deployment->from != 0;
  const auto ended =
      start(client, change_service,
            {service.name, wire::ServiceAction::cancel, goes_back ? 0 : service.deployment->to}, {})
          .get();
  // The masters refuse if the deployment has ended meanwhile.
  return ended || ended.error().code == Errc::invalid_argument ? Result<void>() : ended.error();
}

}  // namespace cluster::calls
