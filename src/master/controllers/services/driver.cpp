#include "master/controllers/services/driver.hpp"
#include "master/state/host_policy.hpp"

#include <unordered_map>
#include <utility>

namespace cluster::services {

ServiceManager::ServiceManager(runtime::Host& host, const ClusterState& state,
                               master::MasterDriver& master, ServiceSurroundings surroundings,
                               ServiceTuning tuning)
    : host_(host),
      state_(state),
      master_(master),
      surroundings_(std::move(surroundings)),
      core_(state, host.now(), host.logger().with_part("services"), tuning),
      alarm_(host.make_alarm([this] { settle(); })) {
  master_.act(lifeline_.guard([this](master::Timestamp, master::Core* core, master::Effects&) {
    if (core == nullptr) return;
    core->volume_reports().set_observer(
        lifeline_.guard([this](const AgentId& agent, const std::set<std::string>& volumes) {
          core_.on_volumes(host_.now(), agent, volumes);
          set_alarm();
        }));
  }));
  set_alarm();
}

void ServiceManager::on_applied(const std::vector<ClusterEvent>& events) {
  core_.on(host_.now(), events);
  set_alarm();
}

void ServiceManager::on_report(const TaskKey& task, const TaskStatus& status) {
  core_.on_report(host_.now(), task, status);
  set_alarm();
}

void ServiceManager::settle() {
  master_.act(lifeline_.guard([this](master::Timestamp at, master::Core* master,
                                     master::Effects& effects) {
    if (master == nullptr) return;
    ServiceEffects wishes;
    std::unordered_map<AgentId, bool> connected;  // Many instances share an agent.
    const auto is_connected = [&](const AgentId& agent) {
      const auto [known, is_new] = connected.try_emplace(agent);
      if (is_new) known->second = master->is_connected(agent);
      return known->second;
    };
    const auto status_of = [&](const TaskRecord& task) -> std::optional<TaskStatus> {
      // After a failover, agents report their tasks when they have found the new leader.
      if (!is_connected(task.agent)) return std::nullopt;
      return master->status_of(task);
    };
    core_.settle(at, status_of, is_connected, wishes,
                 {.features = [&] { return master->all_features(); },
                  .may_have_strays = [&](const AgentId& id) { return master->may_have_strays(id); },
                  .volumes = &master->volume_reports()});
    for (ServiceEffects::Proposal& proposal : wishes.proposals) {
      effects.propose(
          std::move(proposal.command),
          lifeline_.guard([this, service = proposal.service](
                              master::Timestamp now, const Result<void>& result, master::Effects&) {
            core_.on_result(now.now, service, result);
            set_alarm();
          }));
    }
    for (const ApprovalRequest& request : wishes.approvals) ask(request);
    for (const VolumeRequest& request : wishes.volume_requests) ask(request);
    for (const std::string& service : wishes.changed_counts) {
      if (surroundings_.on_counts) surroundings_.on_counts(service);
    }
    set_alarm();
  }));
}

void ServiceManager::ask(const ApprovalRequest& request) {
  if (!surroundings_.http) {
    return core_.on_approval(host_.now(), request,
                             Error{Errc::unsupported, "this master sends no HTTP requests"});
  }
  surroundings_.http({.url = request.url,
                      .json_body = request.body,
                      .is_remote_only = registry::is_confined_service(state_, request.service)},
                     lifeline_.guard([this, request](const Result<HttpAnswer>& answer) {
                       core_.on_approval(host_.now(), request, answer);
                       set_alarm();
                     }));
}

void ServiceManager::ask(const VolumeRequest& request) {
  if (!surroundings_.ask_agent) {
    return core_.on_volume_answer(host_.now(), request,
                                  Error{Errc::unsupported, "this master asks no agents"});
  }
  surroundings_.ask_agent(
      request, lifeline_.guard([this, request](const Result<wire::VolumeProgress>& answer) {
        core_.on_volume_answer(host_.now(), request, answer);
        set_alarm();
      }));
}

}  // namespace cluster::services
