#include "client/agents/machine_probe.hpp"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>

#include "cluster/text.hpp"
#include "runtime/net/port_probe.hpp"

namespace cluster::calls {
namespace {

using net::PortAnswer;

// Returns a port of the agent's tasks that accepts connections.
std::optional<Endpoint> find_open_task_port(const wire::AgentRow& agent) {
  const auto value = agent.used.values().find("ports");
  if (value == agent.used.values().end()) return std::nullopt;
  const auto* ports = std::get_if<Ranges>(&value->second);
  if (ports == nullptr) return std::nullopt;
  for (const Interval& range : *ports) {
    for (auto port = range.first; port < range.end && port <= UINT16_MAX; ++port) {
      const Endpoint place{agent.record.endpoint.host, static_cast<std::uint16_t>(port)};
      if (net::probe_port(place) == PortAnswer::accepted) return place;
    }
  }
  return std::nullopt;
}

}  // namespace

Result<void> check_machine_is_off(const wire::AgentRows& agents, const std::string& id) {
  const auto row = std::ranges::find(agents.rows, AgentId(id),
                                     [](const wire::AgentRow& one) { return one.record.id; });
  if (row == agents.rows.end()) return {};
  const AgentRecord& agent = row->record;
  if (agent.state == AgentRecord::State::gone || agent.fence_after > Duration()) return {};
  // An address that another agent has too says nothing about this one.
  bool shares_host = is_loopback(agent.endpoint);
  for (const wire::AgentRow& other : agents.rows) {
    if (!other.connected || other.record.id == agent.id) continue;
    if (other.record.endpoint == agent.endpoint) return {};
    shares_host |= other.record.endpoint.host == agent.endpoint.host;
  }
  const PortAnswer answer = net::probe_port(agent.endpoint);
  if (answer == PortAnswer::none) return {};
  std::string sign = "its kernel answers at " + to_string(agent.endpoint);
  if (answer == PortAnswer::refused && shares_host) {
    const auto port = find_open_task_port(*row);
    if (!port) return {};
    sign = "a task of it accepts connections at " + to_string(*port);
  }
  return Error{Errc::failed,
               agent.hostname + " is not lost: " + sign +
                   ", so its tasks may still write; repair its agent, or switch the machine off"};
}

}  // namespace cluster::calls
