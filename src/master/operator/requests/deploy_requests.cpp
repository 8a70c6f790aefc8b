#include "master/operator/requests/deploy_requests.hpp"

#include <utility>

#include "api/calendar/times.hpp"
#include "master/operator/requests/request_table.hpp"
#include "master/state/access_objects.hpp"
#include "master/state/task_inputs.hpp"

namespace cluster::operators {

namespace {

RequestNeeds needs_for(const Context& context, const wire::DeployRequest& deploy) {
  return needs_to_deploy(context, "deploy " + deploy.job.name, deploy);
}

void deploy_job(const Call& call, const wire::DeployRequest& deploy) {
  const bool is_service = deploy.schedule.times.empty();
  if (!call.has_feature(is_service ? FeatureId::services : FeatureId::schedules)) return;
  if (!call.has_room()) return;
  if (!call.is_allowed(deploy.job)) return;
  if (auto stored = registry::check_uploads(call.state, deploy.job); !stored) {
    return call.reply(wire::Failure{std::move(stored).error()});
  }
  if (is_service) return call.table.deploy_service(call, deploy);
  call.table.create_schedule(call, deploy);
}

void add_defaults(const Context& context, wire::DeployRequest& request) {
  complete_job(request.job, context.request, context.state);
}

void started_jobs(const ClusterState&, const wire::DeployRequest& request,
                  const OnStartedJob& each) {
  each({request.job, request.job.name, StartedJob::Origin::given, &request.settings});
}

}  // namespace

// A new version may name another role, but only those who may change the service can deploy it.
RequestNeeds needs_to_deploy(const Context& context, std::string what,
                             const wire::DeployRequest& deploy) {
  const ClusterState& state = context.state;
  const std::string& name = deploy.job.name;
  RequestNeeds all = needs_to_run(std::move(what), deploy.job, name);
  const bool is_service = deploy.schedule.times.empty();
  const std::string document = is_service ? document_of_service(name) : document_of_schedule(name);
  // The runs of a schedule show when those of the schedules that it follows have succeeded.
  if (const auto times = schedules::Times::parse(deploy.schedule)) {
    for (const std::string& other : times->followed()) {
      all.needs.push_back({Right::view, registry::object_of_schedule(state, other)});
    }
  }
  if (!state.documents().contains(document)) return all;
  all.needs.push_back({Right::run, is_service ? registry::object_of_service(state, name)
                                              : registry::object_of_schedule(state, name)});
  return all;
}

RequestKind handle_with(Handler<wire::DeployRequest> handler) {
  return handler.completes<add_defaults>()
      .starts<started_jobs>()
      .needs<needs_for>()
      .performs<deploy_job>();
}

}  // namespace cluster::operators
