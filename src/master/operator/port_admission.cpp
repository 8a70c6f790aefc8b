#include "master/operator/port_admission.hpp"

#include <algorithm>
#include <cstdint>
#include <string>

#include "api/model/agent_address.hpp"
#include "api/model/service.hpp"
#include "base/reasons/reasons.hpp"
#include "base/task/task_ports.hpp"
#include "master/operator/started_jobs.hpp"
#include "master/state/access_control.hpp"

namespace cluster::operators {
namespace {

constexpr std::uint16_t ssh_port = 22;
constexpr std::uint16_t unprivileged_port_min = 1024;

struct WantedPorts {
  std::vector<PublishedPort> published;
  std::vector<std::uint16_t> routed;  // Ingresses open these.
};

WantedPorts ports_to_open(const Request& request, const ClusterState& state,
                          const RequestTable& table) {
  WantedPorts ports;
  for_each_started_job(request.body, state, table, [&](const StartedJob& started) {
    using enum StartedJob::Origin;
    if (started.origin != given && started.origin != restored) return;
    for (const StageSpec& stage : started.job.stages) {
      const auto its = published_ports_of(started.name, stage.settings.network);
      ports.published.insert(ports.published.end(), its.begin(), its.end());
    }
    if (started.settings == nullptr) return;
    for (const ExposeSettings& route : ingress_routes(*started.settings)) {
      if (route.tcp != 0) ports.routed.push_back(route.tcp);
    }
  });
  return ports;
}

IndexTerms agent_port_terms(const AgentRecord& agent) {
  if (agent.state == AgentRecord::State::gone) return {};
  return {"tcp" + number_term(agent.endpoint.port), "tcp" + number_term(http_address(agent).port),
          "vxlan" + number_term(agent.network.vxlan_port),
          "wireguard" + number_term(agent.network.wireguard_port)};
}
constexpr TableIndex<AgentRecord> agents_by_port{"agents by port", agent_port_terms};

// Returns an empty text if the port is not reserved.
std::string reserved_port_user(const PublishedPort& port, const ClusterState& state,
                               const OwnListeners& own) {
  const bool is_tcp = port.protocol == "tcp";
  if (is_tcp && port.port == ssh_port) return "SSH";
  if (is_tcp && std::ranges::count(own.masters, port.port, &Endpoint::port) > 0) return "a master";
  if (is_tcp && std::ranges::count(own.ingress_ports, port.port) > 0) return "an ingress";
  const auto& used = state.agents().terms(agents_by_port);
  const std::string number = number_term(port.port);
  if (is_tcp && used.contains("tcp" + number)) return "an agent";
  if (!is_tcp && used.contains("vxlan" + number)) return "VXLAN";
  if (!is_tcp && used.contains("wireguard" + number)) return "WireGuard";
  return {};
}

Error reserved_port_error(const std::string& subject, std::uint16_t port, const std::string& user) {
  const char* remedy = user == "a master" ? ", or move the web UI of a local cluster: `cluster "
                                            "down --keep`, then `cluster up --http-port PORT`"
                                          : "";
  return reasons::port_reserved
      .of(subject + " is reserved for " + user + "; choose another port" + remedy)
      .with("port", std::to_string(port))
      .with("user", user)
      .as(Errc::invalid_argument);
}

}  // namespace

Result<void> check_published_ports(const Request& request, const ClusterState& state,
                                   const std::function<OwnListeners()>& listeners,
                                   const RequestTable& table) {
  const WantedPorts ports = ports_to_open(request, state, table);
  if (ports.published.empty() && ports.routed.empty()) return {};
  const OwnListeners own = listeners();
  for (const std::uint16_t port : ports.routed) {
    // An ingress opens low ports only if its operator allows it, as for a Git server.
    const std::string user = port == ssh_port ? "" : reserved_port_user({.port = port}, state, own);
    if (user.empty()) continue;
    return reserved_port_error("expose.tcp is " + std::to_string(port) + ", which", port, user);
  }
  const registry::AccessControl access(state);
  for (const PublishedPort& port : ports.published) {
    const std::string text = "cannot publish " + published_port_text(port) + ": ";
    if (const std::string user = reserved_port_user(port, state, own); !user.empty()) {
      return reserved_port_error(text + "it", port.port, user);
    }
    if (port.port < unprivileged_port_min && !access.allows(request.caller, Right::agents, {})) {
      return (text + "ports below 1024 need " + reasons::missing_right("agents") +
              "; choose a higher port, or use an ingress route")
          .as(Errc::permission);
    }
  }
  return {};
}

}  // namespace cluster::operators
