#include "master/controllers/services/driver.hpp"

#include <utility>

#include "master/parts/activity.hpp"
#include "master/state/host_policy.hpp"

namespace cluster::services {

ServiceManager::ServiceManager(master::ControllerContext& context)
    : context_(context),
      core_(context.state, context.keys, context.host.now(), context.logger,
            context.surroundings.service_tuning == nullptr ? ServiceTuning()
                                                           : *context.surroundings.service_tuning) {
  context_.master.act(
      context_.guard([this](master::Timestamp, master::Core* core, master::Effects&) {
        if (core == nullptr) return;
        core->activity().observe_connections(
            context_.guard([this](const AgentId& agent) { core_.on_connection(agent); }));
        core->volume_reports().set_observer(
            context_.guard([this](const AgentId& agent, const std::set<std::string>& volumes) {
              core_.on_volumes(context_.host.now(), agent, volumes);
            }));
      }));
}

void ServiceManager::on_applied(const std::vector<ClusterEvent>& events) {
  core_.on(context_.host.now(), events);
}

void ServiceManager::on_report(const TaskKey& task, const TaskStatus& status) {
  core_.on_report(context_.host.now(), task, status);
}

void ServiceManager::reconcile(const std::string& key, const master::ControllerTurn& turn) {
  master::Core& master = turn.master;
  const auto is_connected = [&](const AgentId& agent) { return master.is_connected(agent); };
  const auto status_of = [&](const TaskRecord& task) -> std::optional<TaskStatus> {
    // After a failover, agents report their tasks when they have found the new leader.
    if (!is_connected(task.agent)) return std::nullopt;
    return master.status_of(task);
  };
  ServiceEffects effects;
  core_.reconcile(key, turn.at, status_of, is_connected, effects,
                  {.features = [&] { return master.all_features(); },
                   .may_have_strays = [&](const AgentId& id) { return master.may_have_strays(id); },
                   .volumes = &master.volume_reports()});
  for (ServiceEffects::Proposal& proposal : effects.proposals) {
    context_.propose(std::move(proposal.command),
                     [this, service = proposal.service](const Result<void>& result) {
                       core_.on_result(context_.host.now(), service, result);
                     });
  }
  for (const ApprovalRequest& request : effects.approvals) ask(request);
  for (const VolumeRequest& request : effects.volume_requests) ask(request);
  for (const std::string& service : effects.changed_counts)
    context_.surroundings.on_counts(service);
}

void ServiceManager::ask(const ApprovalRequest& request) {
  context_.surroundings.http(
      {.url = request.url,
       .json_body = request.body,
       .is_remote_only = registry::is_confined_service(context_.state, request.service)},
      context_.guard([this, request](const Result<HttpAnswer>& answer) {
        core_.on_approval(context_.host.now(), request, answer);
      }));
}

void ServiceManager::ask(const VolumeRequest& request) {
  context_.surroundings.ask_agent(
      {.body = request.change,
       .timeout = admin::answer_time_max(request.change),
       .agent = admin::AgentTarget{request.agent, request.endpoint}},
      context_.guard([this, request](const Result<wire::AdminBody>& answer) {
        core_.on_volume_answer(context_.host.now(), request,
                               admin::expect<wire::VolumeProgress>(answer));
      }));
}

}  // namespace cluster::services
