#include "client/agents/machine_probe.hpp"

#include <algorithm>
#include <string>

#include "api/wire/search_messages.hpp"
#include "client/tasks/task_finder.hpp"
#include "cluster/text.hpp"
#include "runtime/net/port_probe.hpp"

namespace cluster::calls {
namespace {

using net::PortAnswer;

constexpr std::size_t probed_tasks_max = 16;

// Returns a task of the agent that accepts connections; empty if there is none.
Result<std::string> find_answering_task(const Call& call, const AgentRecord& agent) {
  const auto tasks = select_tasks(call, wire::SearchTasks{.ended = false}).get();
  if (!tasks) return tasks.error();
  std::size_t probed = 0;
  for (const wire::TaskRow& task : tasks->rows) {
    const auto value = task.resources.values().find("ports");
    if (task.agent != agent.id || value == task.resources.values().end()) continue;
    const auto* ports = std::get_if<Ranges>(&value->second);
    if (ports == nullptr || ports->empty() || ++probed > probed_tasks_max) continue;
    const auto port = static_cast<std::uint16_t>(ports->front().first);
    if (net::probe_port({agent.endpoint.host, port}) == PortAnswer::accepted)
      return task.key.task.value();
  }
  return std::string();
}

}  // namespace

Result<void> check_machine_is_off(const Call& call, const wire::AgentRows& agents,
                                  const std::string& id) {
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
    const auto task = find_answering_task(call, agent);
    if (!task) return task.error();
    if (task->empty()) return {};
    sign = "its task " + *task + " accepts connections";
  }
  return Error{Errc::failed,
               agent.hostname + " is not lost: " + sign +
                   ", so its tasks may still write; repair its agent, or switch the machine off"};
}

}  // namespace cluster::calls
