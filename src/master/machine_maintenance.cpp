#include "master/machine_maintenance.hpp"

#include <algorithm>
#include <chrono>
#include <set>
#include <utility>

#include "api/model/agent_address.hpp"
#include "base/text/lower_case.hpp"

namespace cluster::master {
namespace {

// An agent's window needs an end.
constexpr auto endless_maintenance = std::chrono::hours(24 * 365 * 100);

WallTime::duration from_nanoseconds(std::int64_t count) {
  return std::chrono::duration_cast<WallTime::duration>(std::chrono::nanoseconds(count));
}

std::int64_t to_nanoseconds(WallTime::duration time) {
  const auto most = from_nanoseconds(INT64_MAX);
  return std::chrono::nanoseconds(std::clamp(time, WallTime::duration(), most)).count();
}

}  // namespace

std::vector<MachineEntry> entries_for(const MaintenanceSchedule& schedule,
                                      const AgentRecord& agent) {
  std::vector<MachineEntry> entries;
  if (schedule.windows.empty() || agent.state == AgentRecord::State::gone) return entries;
  const std::set<std::string> names{
      lower_case(agent.hostname), lower_case(reachable_hostname(agent)),
      lower_case(agent.endpoint.host), lower_case(http_address(agent).host)};
  for (const std::string& name : names) {
    for (auto [at, end] = schedule.by_name.equal_range(name); at != end; ++at) {
      const MachineWindow& window = schedule.windows[at->second.first];
      const ScheduledMachine& machine = window.machines[at->second.second];
      if (machine.ip.empty() || names.contains(lower_case(machine.ip)))
        entries.push_back({&window, &machine});
    }
  }
  std::ranges::stable_sort(entries, {}, [](const MachineEntry& one) {
    return std::pair(!one.machine->is_down(), one.window);
  });
  return entries;
}

std::string machine_down_text(const AgentId& agent) {
  return "its machine is down for maintenance until /machine/up or `cluster agents maintain "
         "--cancel " +
         agent.value() + "`";
}

std::optional<MaintenanceWindow> agent_window(const MachineEntry& entry, WallTime now) {
  if (const WallTime since = entry.machine->down_since; entry.machine->is_down())
    return MaintenanceWindow{.begins = since, .ends = since + endless_maintenance};
  const WallTime begins(from_nanoseconds(entry.window->start_nanoseconds));
  const auto& length = entry.window->duration_nanoseconds;
  const WallTime ends = length ? begins + from_nanoseconds(*length) : begins + endless_maintenance;
  if (ends <= std::max(begins, now)) return std::nullopt;
  return MaintenanceWindow{.begins = begins, .ends = ends};
}

MachineWindow machine_window_of(const AgentRecord& agent) {
  const MaintenanceWindow window = agent.maintenance.value_or(MaintenanceWindow());
  ScheduledMachine machine{.hostname = reachable_hostname(agent), .ip = agent.endpoint.host};
  if (agent.service != AgentRecord::Service::active) machine.down_since = agent.since;
  return {.machines = {std::move(machine)},
          .start_nanoseconds = to_nanoseconds(window.begins.time_since_epoch()),
          .duration_nanoseconds = to_nanoseconds(window.ends - window.begins)};
}

std::vector<MachineWindow> all_machine_windows(const ClusterState& state) {
  const auto schedule = documents::maintenance.find(state);
  std::vector<MachineWindow> windows = schedule.or_empty().windows;
  std::set<std::pair<std::string, std::string>> listed;
  for (const AgentId& id : state.agents_in_maintenance()) {
    const AgentRecord& agent = *state.find(id);
    if (entries_for(schedule.or_empty(), agent).empty() &&
        listed.emplace(lower_case(reachable_hostname(agent)), agent.endpoint.host).second)
      windows.push_back(machine_window_of(agent));
  }
  return windows;
}

std::vector<ClusterCommand> commands_to_follow(const MaintenanceSchedule& schedule,
                                               const AgentRecord& agent, WallTime now) {
  using Service = AgentRecord::Service;
  std::vector<ClusterCommand> commands;
  const std::vector<MachineEntry> entries = entries_for(schedule, agent);
  if (entries.empty()) return commands;
  const bool is_down = entries.front().machine->is_down();
  const auto window = agent_window(entries.front(), now);
  if (agent.maintenance != window && (is_down || !agent.maintenance))
    commands.emplace_back(ScheduleMaintenance{agent.id, window});
  if (is_down && agent.service != Service::draining && agent.service != Service::drained)
    commands.emplace_back(SetService{agent.id, Service::draining, now});
  return commands;
}

}  // namespace cluster::master
