#include "client/services/deployments.hpp"

#include <utility>

#include "client/jobs/submit.hpp"
#include "client/lookups/feature_objects.hpp"
#include "client/lookups/ingress_routes.hpp"
#include "client/receipts.hpp"
#include "client/services/deployment_progress.hpp"
#include "client/start.hpp"

namespace cluster::calls {
namespace {

Deployment deployment_of(const std::string& service, const wire::Deployed& deployed) {
  return {.service = service,
          .goal = deployed.is_deploying ? DeploymentGoal::version : DeploymentGoal::instances,
          .version = deployed.version,
          .is_unchanged = deployed.is_same,
          .warnings = deployed.warnings};
}

Deployment deployment_of(const wire::ChangeServiceRequest& change, const wire::Deployed& deployed) {
  using Action = wire::ServiceAction;
  Deployment deployment = deployment_of(change.name, deployed);
  if (change.action == Action::scale) {
    deployment.goal = DeploymentGoal::instances;
    deployment.instances = change.number;
  } else if (change.action == Action::remove) {
    deployment.goal = DeploymentGoal::removal;
  } else if (deployed.is_rolling_back &&
             (change.action == Action::rollback || change.action == Action::cancel)) {
    // Otherwise a rollback is a deployment of its own, which may fail.
    deployment.goal = DeploymentGoal::rollback;
  }
  return deployment;
}

Op<Deployment> repeated_deployment(Call call, Deployment first) {
  if (first.goal == DeploymentGoal::removal) co_return first;
  const auto now = co_await get_service_row(call, first.service);
  first.is_superseded =
      now ? is_superseded(now->record, first) : now.error().code == Errc::not_found;
  co_return first;
}

}  // namespace

Op<Deployment> deploy_service(Call call, JobSpec given, ChangeOptions options, ImagePins pins) {
  if (!given.schedule.times.empty()) {
    co_return Error{Errc::invalid_argument, given.name + " has a schedule; use `set_schedule`"};
  }
  auto spec = scoped_spec(call, std::move(given));
  if (!spec) co_return spec.error();
  const std::string name = spec->name;
  spec = co_await upload_files_once(call, *std::move(spec), name, options);
  if (!spec) co_return spec.error();
  wire::DeployRequest request = deploy_request_of(*spec);
  request.images = std::move(pins);
  request.wants_version = true;
  request.is_forced = options.force;
  const auto before = co_await get_service_row(call, name);
  if (!before && before.error().code == Errc::no_leader) co_return before.error();
  std::vector<std::string> dropped;
  if (before) dropped = dropped_route_warnings(before->record, spec->service_settings);
  const wire::ReceiptWish wish{.note = note_of_lines(dropped)};
  const auto receipt = co_await commit(call, std::move(request), options, wish);
  if (!receipt) co_return receipt.error();
  auto deployed = admin::expect<wire::Deployed>(wire::unpack_response(receipt->response));
  if (!deployed) co_return deployed.error();
  const bool is_repeated = receipt->is_repeated && !options.idempotency_key.empty();
  if (auto noted = lines_of_note(receipt->note); noted && is_repeated) dropped = *std::move(noted);
  deployed->warnings.insert(deployed->warnings.end(), dropped.begin(), dropped.end());
  if (is_repeated) co_return co_await repeated_deployment(call, deployment_of(name, *deployed));
  co_return deployment_of(name, *deployed);
}

Op<Deployment> change_service(Call call, wire::ChangeServiceRequest request,
                              ChangeOptions options) {
  return commit_service_change(std::move(call), std::move(request), std::move(options), {});
}

Op<Deployment> commit_service_change(Call call, wire::ChangeServiceRequest request,
                                     ChangeOptions options, wire::ReceiptWish wish) {
  // This is part of the hash in stored receipts, and only these two routes of HTTP name a version.
  request.wants_version = !call.is_literal() || request.action == wire::ServiceAction::rollback ||
                          request.action == wire::ServiceAction::restart;
  request.is_forced = request.is_forced || options.force;
  const auto receipt = co_await commit(call, request, options, wish);
  if (!receipt) co_return receipt.error();
  const wire::AdminBody response = wire::unpack_response(receipt->response);
  if (const auto* deployed = response.get_if<wire::Deployed>()) {
    Deployment deployment = deployment_of(request, *deployed);
    if (!receipt->is_repeated || options.idempotency_key.empty()) co_return deployment;
    co_return co_await repeated_deployment(call, deployment);
  }
  // The request has asked for no version, or has scaled a job that belongs to no service.
  co_return deployment_of(request, wire::Deployed());
}

Op<Deployment> deployment_in(Call call, std::string service, wire::Receipt receipt) {
  const auto deployed = admin::expect<wire::Deployed>(wire::unpack_response(receipt.response));
  if (!deployed) co_return deployed.error();
  co_return co_await repeated_deployment(call, deployment_of(service, *deployed));
}

}  // namespace cluster::calls

namespace cluster {

Op<Deployment> Client::ServiceApi::deploy(JobSpec spec, ChangeOptions options) const {
  return calls::start(client_, calls::deploy_service, std::move(spec), std::move(options), {});
}

Op<Deployment> Client::ServiceApi::scale(std::string name, std::uint32_t instances,
                                         ChangeOptions options) const {
  name = qualified_name(client_.project_, name);
  return calls::start(client_, calls::change_service,
                      {std::move(name), wire::ServiceAction::scale, instances}, std::move(options));
}

Op<Deployment> Client::ServiceApi::rollback(std::string name, RollbackOptions to,
                                            ChangeOptions options) const {
  name = qualified_name(client_.project_, name);
  return calls::start(client_, calls::change_service,
                      {std::move(name), wire::ServiceAction::rollback, to.version},
                      std::move(options));
}

Op<Deployment> Client::ServiceApi::restart(std::string name, ChangeOptions options) const {
  name = qualified_name(client_.project_, name);
  return calls::start(client_, calls::change_service,
                      {std::move(name), wire::ServiceAction::restart}, std::move(options));
}

Op<Deployment> Client::ServiceApi::promote(std::string name, ChangeOptions options) const {
  name = qualified_name(client_.project_, name);
  return calls::start(client_, calls::change_service,
                      {std::move(name), wire::ServiceAction::promote}, std::move(options));
}

Op<Deployment> Client::ServiceApi::pause_deployment(std::string name, ChangeOptions options) const {
  name = qualified_name(client_.project_, name);
  return calls::start(client_, calls::change_service, {std::move(name), wire::ServiceAction::pause},
                      std::move(options));
}

Op<Deployment> Client::ServiceApi::resume_deployment(std::string name,
                                                     ChangeOptions options) const {
  name = qualified_name(client_.project_, name);
  return calls::start(client_, calls::change_service,
                      {std::move(name), wire::ServiceAction::resume}, std::move(options));
}

Op<Deployment> Client::ServiceApi::cancel_deployment(std::string name,
                                                     ChangeOptions options) const {
  name = qualified_name(client_.project_, name);
  return calls::start(client_, calls::change_service,
                      {std::move(name), wire::ServiceAction::cancel}, std::move(options));
}

Op<Deployment> Client::ServiceApi::remove(std::string name, ChangeOptions options) const {
  name = qualified_name(client_.project_, name);
  return calls::start(client_, calls::change_service,
                      {std::move(name), wire::ServiceAction::remove}, std::move(options));
}

}  // namespace cluster
