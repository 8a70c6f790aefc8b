// Changes of services: operators change a service's record, and the engine
// (src/master/controllers/services) follows.
#include "master/controllers/services/requests/service_requests.hpp"
#include "master/jobs/colocations.hpp"

#include <algorithm>
#include <utility>

#include "api/model/image_pins.hpp"
#include "base/reasons/reasons.hpp"
#include "master/controllers/services/move_requests.hpp"
#include "master/controllers/services/plans/plan.hpp"
#include "master/controllers/services/requests/diff_query.hpp"
#include "master/controllers/services/requests/service_queries.hpp"
#include "master/operator/requests/deploy_requests.hpp"
#include "master/operator/requests/request_kinds.hpp"
#include "master/service_rules/capacity_check.hpp"
#include "master/service_rules/changes.hpp"
#include "master/state/access_objects.hpp"
#include "master/state/privileged_inputs.hpp"
#include "master/state/quota_rules.hpp"
#include "master/state/task_volumes.hpp"
#include "master/state/volume_access.hpp"

namespace cluster::operators {
namespace {

using services::ChangedService;

// Makes the new record; null: there is no such service.
using MakeService = std::function<Result<ChangedService>(const ServiceRecord* known)>;

wire::Deployed deployed_of(const ChangedService& changed, bool is_deploy_request) {
  const ServiceRecord& service = changed.record;
  wire::Deployed deployed{
      .version = service.current, .is_same = changed.is_same, .warnings = changed.warnings};
  if (is_deploying(service)) {
    const bool is_back = service.deployment->state == DeploymentState::rolling_back;
    // A job file that leaves a rollback running describes the version to which it returns.
    if (!is_back || !is_deploy_request) {
      deployed.version = service.deployment->to;
      deployed.is_deploying = true;
      deployed.is_rolling_back = is_back;
    }
  }
  const ServiceVersion* version = find_version(service, deployed.version);
  if (version != nullptr && !version->image_problem.empty())
    deployed.warnings.push_back(version->image_problem);
  return deployed;
}

// A service that is older than its role's limit may restart and shrink, but not use more.
std::string problem_of_growth(const ClusterState& state, const ServiceRecord& before,
                              const ChangedService& changed) {
  const JobSpec* next = services::target_job(state, changed);
  if (next == nullptr) return {};
  const bool is_older = next->version < before.current && before.deployment &&
                        changed.record.deployment &&
                        before.deployment->to != changed.record.deployment->to;
  return is_older || changed.record.instances > before.instances
             ? registry::problem_of_quota(state, *next)
             : "";
}

// The result replaces exactly the revision that it was made from, or is made again.
template <class Body>
DocumentChange::Make make_document(const Call& call, const Body& request, std::string name,
                                   MakeService make) {
  // Only running instances need a check of the capacity.
  bool may_replace = call.state.documents().contains(document_of_service(name));
  if constexpr (std::is_same_v<Body, wire::ChangeServiceRequest>)
    may_replace = may_replace && request.action != wire::ServiceAction::remove;
  return [&state = call.state,
          features = may_replace ? call.core.all_features() : services::FeaturesByAgent(),
          is_forced = request.is_forced, wants_version = request.wants_version,
          name = std::move(name),
          make = std::move(make)](const DocumentRecord* document) -> Result<ChangedDocument> {
    const auto known = services::find_service(state, name);
    if (!known && known.error().code != Errc::not_found) return known.error();
    auto made = make(known ? &known->record : nullptr);
    if (!made) return std::move(made).error();
    const auto growth =
        registry::growth_by_service(state, name, made->record.instances, made->jobs);
    if (auto fits = registry::check_growth(state, growth); !fits) return fits.error();
    if (known) {
      std::string problem = problem_of_growth(state, known->record, *made);
      if (!problem.empty())
        return registry::role_limit_error(*services::target_job(state, *made), std::move(problem));
      if (!is_forced)
        problem = services::problem_of_capacity(state, features, known->record, *made);
      if (!problem.empty()) return Error{Errc::invalid_argument, std::move(problem)};
    }
    ChangedDocument changed{.value =
                                made->is_same ? document->value : Bytes(to_json(made->record))};
    changed.growth = growth;
    if (wants_version)
      changed.response = deployed_of(*made, std::is_same_v<Body, wire::DeployRequest>);
    changed.jobs = std::move(made->jobs);
    return changed;
  };
}

// A service without volumes has no document of them.
Result<ChangedDocument> change_volumes(const ClusterState& state,
                                       const wire::ChangeServiceRequest& change) {
  const auto volumes = services::change_volumes(state, change);
  if (!volumes) return volumes.error();
  if (volumes->homes.empty()) return ChangedDocument{};
  return ChangedDocument{.value = Bytes(to_json(*volumes))};
}

std::string audit_text(const wire::ChangeServiceRequest& change) {
  using Action = wire::ServiceAction;
  const std::string& name = change.name;
  const std::string number = std::to_string(change.number);
  switch (change.action) {
    case Action::scale: return "scale " + name + " to " + number;
    case Action::rollback:
      return "roll back " + name + (change.number == 0 ? "" : " to version " + number);
    case Action::pause: return "pause the deployment of " + name;
    case Action::resume: return "resume the deployment of " + name;
    case Action::promote: return "promote the deployment of " + name;
    case Action::cancel: return "cancel the deployment of " + name;
    case Action::restart: return "restart " + name;
    case Action::forget_volume: return "forget volume " + change.volume.volume + " of " + name;
    case Action::move_volumes:
      return "move instance " + std::to_string(change.volume.instance) + " of " + name +
             (change.volume.agent.empty() ? "" : " to agent " + change.volume.agent);
    case Action::cancel_move:
      return "cancel the move of instance " + std::to_string(change.volume.instance) + " of " +
             name;
    case Action::use_volume:
      return "use volume " + change.volume.volume + " of " + name +
             (change.volume.agent.empty() ? " without its data"
                                          : " on agent " + change.volume.agent);
    case Action::grow_volume:
      return "grow volume " + change.volume.volume + " of " + name + " to " +
             std::to_string(change.size >> 20) + " MiB";
    case Action::remove: break;
  }
  return "remove service " + name;
}

RequestNeeds needs_for(const Context& context, const wire::PlanRequest& plan) {
  if (!plan.deploy) return needs("plan changes", Right::view);
  return needs_to_deploy(context, "plan " + plan.deploy->job.name, *plan.deploy);
}

// Without a service, `forget_volume` means the co-location group of a deleted volume.
bool is_about_group_volume(const wire::ChangeServiceRequest& change) {
  return change.action == wire::ServiceAction::forget_volume && change.name.empty();
}

void release_group_volume(const Call& call, const VolumeHome& home) {
  const auto needed = jobs::forget_group_volume(call.state, home.volume, home.agent);
  if (needed.empty()) return call.reply(wire::Done{});
  for (std::size_t i = 0; i + 1 < needed.size(); ++i) call.effects.propose(needed[i]);
  call.change_document(
      needed.back().name, "forget volume " + home.volume,
      [&state = call.state, home](const DocumentRecord* page) -> Result<ChangedDocument> {
        for (const SetDocument& next : jobs::forget_group_volume(state, home.volume, home.agent)) {
          if (page != nullptr && next.name == page->name)
            return ChangedDocument{.value = next.value};
        }
        return Error{Errc::not_found, "no group has the volume " + home.volume};
      });
}

RequestNeeds needs_for(const Context& context, const wire::ChangeServiceRequest& change) {
  if (is_about_group_volume(change)) {
    return {.what = "forget volume " + change.volume.volume,
            .needs = registry::needs_to_manage_volume(context.state, context.request.caller,
                                                      change.volume.volume, "")};
  }
  if (services::changes_volumes(change.action)) {
    ServiceVolumes left = registry::find_service_volumes(context.state, change.name);
    left.service = change.name;
    RequestNeeds own = needs(audit_text(change), Right::run,
                             registry::object_of_volumes(context.state.tables(), left));
    // A move keeps the files, but these choose another copy.
    if (change.action == wire::ServiceAction::use_volume ||
        change.action == wire::ServiceAction::forget_volume)
      own.add(registry::host_needs_of_volume(context.state, context.request.caller,
                                             change.volume.volume));
    return own;
  }
  RequestNeeds all = needs(audit_text(change), Right::run,
                           registry::object_of_service(context.state, change.name));
  if (change.action != wire::ServiceAction::rollback) return all;
  // An earlier version may have another role.
  const auto service = documents::services.find(context.state, change.name);
  if (!service) return all;
  for (const ServiceVersion& version : service->versions) {
    const JobRecord* job = context.state.find(JobId(version.job));
    if (job != nullptr) all.needs.push_back({Right::run, registry::object_of(job->spec)});
  }
  return all;
}

void get_services(const Call& call, const wire::GetServices& get) {
  std::string name = document_of_service(get.name);
  const DocumentRecord* document = get.name.empty() ? nullptr : call.state.documents().get(name);
  if (!document || document->revision > get.after) return call.query();
  call.query_when(get.wait, [name = std::move(name)](const ClusterEvent& event) {
    return event.document == name;
  });
}

wire::AdminBody plan_of(const View& view, const wire::PlanRequest& request,
                        const registry::CallerRights& rights) {
  auto planned = planner::plan(view.state, view.live, request, rights);
  if (!planned) return wire::Failure{std::move(planned).error()};
  if (request.deploy)
    planned->changes = planned_changes(view.state, *request.deploy, request.show_values, rights);
  return *std::move(planned);
}

void add_defaults(const Context& context, wire::PlanRequest& request) {
  if (request.deploy) complete_job(request.deploy->job, context.request, context.state);
}

void started_jobs(const ClusterState&, const wire::PlanRequest& request, const OnStartedJob& each) {
  if (const auto& deploy = request.deploy)
    each({deploy->job, deploy->job.name, StartedJob::Origin::given, &deploy->settings});
}

void started_jobs(const ClusterState& state, const wire::ChangeServiceRequest& request,
                  const OnStartedJob& each) {
  using enum wire::ServiceAction;
  using Origin = StartedJob::Origin;
  const wire::ServiceAction action = request.action;
  // Stopping, shrinking and moving a service start nothing that did not run before.
  if (action == remove || action == pause || (action == cancel && request.number == 0) ||
      services::changes_volumes(action))
    return;
  const auto service = services::find_service(state, request.name);
  if (!service) {
    const JobRecord* job = state.find(JobId(request.name));
    if (job != nullptr && request.number > std::ranges::count_if(job->tasks.front(), is_wanted))
      each({job->spec, request.name, Origin::active});
    return;
  }
  if (action == scale && request.number <= service->record.instances) return;
  const auto changed = services::change(state, service->record, request, {});
  if (const JobSpec* job = changed ? services::target_job(state, *changed) : nullptr) {
    const ServiceVersion* version = find_version(changed->record, job->version);
    return each({*job, request.name, action == rollback ? Origin::restored : Origin::active,
                 version != nullptr ? &version->settings : nullptr});
  }
  // The change is made again if another one comes first, and may then succeed.
  for (const ServiceVersion& version : service->record.versions) {
    if (const JobRecord* job = state.find(JobId(version.job)))
      each({job->spec, request.name, Origin::active});
  }
}

// True if the version keeps a digest only because its tag could not be looked up.
bool keeps_unchecked_image(const ServiceRecord& service, const wire::DeployRequest& deploy) {
  const ServiceVersion* version =
      find_version(service, is_deploying(service) ? service.deployment->to : service.current);
  if (version == nullptr || deploy.image_problem.empty()) return false;
  return std::ranges::any_of(version->images, [&](const auto& pin) {
    const auto found = deploy.images.find(pin.first);
    return is_digest(pin.second) && found != deploy.images.end() && found->second.empty();
  });
}

Result<ChangedService> deploy_checked(const ClusterState& state, const ServiceRecord* known,
                                      const wire::DeployRequest& deploy,
                                      const services::ChangeOrigin& origin) {
  auto changed = services::deploy(state, known, deploy, origin);
  if (!changed || deploy.is_forced || !keeps_unchecked_image(changed->record, deploy))
    return changed;
  std::string problem = deploy.image_problem;  // The text comes from a registry.
  std::ranges::replace_if(
      problem, [](char c) { return c < ' ' || c > '~'; }, ' ');
  return Error{Errc::failed, problem + "; try again, or use --force to keep the present image"};
}

}  // namespace

void deploy_service(const Call& call, const wire::DeployRequest& deploy) {
  const services::ChangeOrigin origin{.by = call.request.who, .at = call.at.wall};
  call.change_document(
      document_of_service(deploy.job.name), "deploy " + deploy.job.name,
      make_document(call, deploy, deploy.job.name,
                    [&state = call.state, deploy, origin](const ServiceRecord* known) {
                      return deploy_checked(state, known, deploy, origin);
                    }));
}

void change_service(const Call& call, const wire::ChangeServiceRequest& change) {
  if (!call.has_room()) return;
  if (services::changes_volumes(change.action) && !call.has_feature(FeatureId::volumes)) return;
  if (is_about_group_volume(change)) return release_group_volume(call, change.volume);
  if (services::changes_volumes(change.action)) {
    return call.change_document(document_of_volumes(change.name), audit_text(change),
                                [&state = call.state, change](const DocumentRecord*) {
                                  return change_volumes(state, change);
                                });
  }
  const bool is_service = call.state.documents().contains(document_of_service(change.name));
  const JobRecord* job = call.state.find(JobId(change.name));
  if (!is_service && job != nullptr && change.action == wire::ServiceAction::scale) {
    const std::int64_t more = change.number - std::ranges::count_if(job->tasks.front(), is_wanted);
    if (!call.may_grow(
            {.instances = more, .tasks = more, .object = registry::object_of(job->spec)}))
      return;
    if (more > 0 && !call.is_valid(registry::problem_of_quota(call.state, job->spec))) return;
    return call.propose(audit_text(change), services::scale_job(*job, change.number, call.at.wall));
  }
  if (!is_service) return call.fail(reasons::not_found("service", change.name));
  const services::ChangeOrigin origin{.by = call.request.who, .at = call.at.wall};
  call.change_document(document_of_service(change.name), audit_text(change),
                       make_document(call, change, change.name,
                                     [&state = call.state, change, origin](
                                         const ServiceRecord* known) -> Result<ChangedService> {
                                       if (known == nullptr) {
                                         return reasons::not_found("service", change.name);
                                       }
                                       return services::change(state, *known, change, origin);
                                     }));
}

RequestKind handle_with(Handler<wire::PlanRequest> handler) {
  return handler.completes<add_defaults>()
      .starts<started_jobs>()
      .needs<needs_for>()
      .answers<plan_of>();
}
RequestKind handle_with(Handler<wire::ChangeServiceRequest> handler) {
  return handler.starts<started_jobs>().needs<needs_for>().performs<change_service>();
}
RequestKind handle_with(Handler<wire::GetServices> handler) {
  return handler.performs<get_services>().answers<service_rows>();
}
RequestKind handle_with(Handler<wire::GetVersionDiff> handler) {
  return handler.answers<version_diff>();
}

}  // namespace cluster::operators
