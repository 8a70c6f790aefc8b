#include "master/operator/port_admission.hpp"

#include <algorithm>
#include <cstdint>
#include <string>

#include "api/rules/workloads.hpp"
#include "api/wire/admin_messages.hpp"
#include "base/task/task_ports.hpp"
#include "master/controllers/services/capacity_check.hpp"
#include "master/controllers/services/changes.hpp"
#include "master/state/access_control.hpp"

namespace cluster::operators {
namespace {

constexpr std::uint16_t ssh_port = 22;
constexpr std::uint16_t unprivileged_port_min = 1024;

std::vector<PublishedPort> ports_to_publish(const Request& request, const ClusterState& state) {
  std::vector<PublishedPort> ports;
  const auto add = [&](const std::string& service, const JobSpec& job) {
    for (const StageSpec& stage : job.stages) {
      const auto its = published_ports_of(service, stage.settings.network);
      ports.insert(ports.end(), its.begin(), its.end());
    }
  };
  const wire::AdminBody& body = request.body;
  if (const auto* deploy = body.get_if<wire::DeployRequest>()) add(deploy->job.name, deploy->job);
  if (const auto* submit = body.get_if<wire::SubmitJobRequest>())
    add(submit->job.name, submit->job);
  if (const auto* plan = body.get_if<wire::PlanRequest>(); plan != nullptr && plan->deploy)
    add(plan->deploy->job.name, plan->deploy->job);
  const auto add_project = [&](const auto* migration) {
    if (migration == nullptr) return;
    const auto workloads = decode_workloads(migration->project, migration->contents);
    if (!workloads) return;
    for (const Workload& one : workloads->all) add(one.job.name, one.job);
  };
  add_project(body.get_if<wire::PlanMigration>());
  add_project(body.get_if<wire::ChangeMigration>());
  const auto* change = body.get_if<wire::ChangeServiceRequest>();
  if (change == nullptr || change->action != wire::ServiceAction::rollback) return ports;
  const auto service = services::find_service(state, change->name);
  if (!service) return ports;
  const auto changed = services::change(state, service->record, *change, {});
  if (const JobSpec* job = changed ? services::target_job(state, *changed) : nullptr)
    add(change->name, *job);
  return ports;
}

IndexTerms agent_port_terms(const AgentRecord& agent) {
  if (agent.state == AgentRecord::State::gone) return {};
  return {"tcp" + number_term(agent.endpoint.port), "vxlan" + number_term(agent.network.vxlan_port),
          "wireguard" + number_term(agent.network.wireguard_port)};
}
constexpr TableIndex<AgentRecord> agents_by_port{"agents by port", agent_port_terms};

// Returns an empty text if the port is not reserved.
std::string reserved_port_user(const PublishedPort& port, const ClusterState& state,
                               const std::vector<Endpoint>& masters) {
  const bool is_tcp = port.protocol == "tcp";
  if (is_tcp && port.port == ssh_port) return "SSH";
  if (is_tcp && std::ranges::count(masters, port.port, &Endpoint::port) > 0) return "a master";
  const auto& used = state.agents().terms(agents_by_port);
  const std::string number = number_term(port.port);
  if (is_tcp && used.contains("tcp" + number)) return "an agent";
  if (!is_tcp && used.contains("vxlan" + number)) return "VXLAN";
  if (!is_tcp && used.contains("wireguard" + number)) return "WireGuard";
  return {};
}

}  // namespace

Result<void> check_published_ports(const Request& request, const ClusterState& state,
                                   const std::function<std::vector<Endpoint>()>& masters) {
  const std::vector<PublishedPort> ports = ports_to_publish(request, state);
  if (ports.empty()) return {};
  const std::vector<Endpoint> endpoints = masters();
  const registry::AccessControl access(state);
  for (const PublishedPort& port : ports) {
    const std::string text = "cannot publish " + published_port_text(port) + ": ";
    if (const std::string user = reserved_port_user(port, state, endpoints); !user.empty()) {
      return Error{Errc::invalid_argument,
                   text + "it is reserved for " + user + "; choose another port"};
    }
    if (port.port < unprivileged_port_min && !access.allows(request.caller, Right::agents, {})) {
      return Error{Errc::permission, text +
                                         "ports below 1024 need the right \"agents\"; choose a "
                                         "higher port, or use an ingress route"};
    }
  }
  return {};
}

}  // namespace cluster::operators
