#include "master/operator/requests/maintenance_rules.hpp"

#include <algorithm>
#include <iterator>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "base/files/address_range.hpp"
#include "base/text/lower_case.hpp"
#include "master/machine_maintenance.hpp"

namespace cluster::operators {
namespace {

using MachineKey = std::pair<std::string, std::string>;
using MachineWindows = std::vector<MachineWindow>;

MachineKey machine_key(const ScheduledMachine& machine) {
  return {lower_case(machine.hostname), lower_case(machine.ip)};
}

Error machine_error(const ScheduledMachine& machine, const std::string& what) {
  return {Errc::invalid_argument, "The machine " + machine_text(machine) + " " + what};
}

bool is_drained_or_draining(const AgentRecord& agent) {
  return agent.service == AgentRecord::Service::draining ||
         agent.service == AgentRecord::Service::drained;
}

MaintenanceSchedule machines_in(const wire::ChangeMaintenance& change) {
  if (change.action == wire::MaintenanceAction::schedule) return indexed_schedule(change.windows);
  return indexed_schedule({MachineWindow{.machines = change.machines}});
}

class MaintenanceEdit {
 public:
  MaintenanceEdit(const ClusterState& state, const wire::ChangeMaintenance& change, WallTime now)
      : stored_(documents::maintenance.find(state)), given_(machines_in(change)), now_(now) {
    for (const MachineWindow& window : stored_.or_empty().windows) {
      for (const ScheduledMachine& machine : window.machines)
        scheduled_.emplace(machine_key(machine), &machine);
    }
    for (const auto& [id, agent] : state.agents()) {
      for (const master::MachineEntry& entry : master::entries_for(given_, agent))
        agents_[machine_key(*entry.machine)].push_back(&agent);
    }
  }

  Result<void> validate() const {
    for (const MachineWindow& window : given_.windows) {
      if (window.machines.empty())
        return Error{Errc::invalid_argument, "A list of machines is empty; name at least one"};
      if (window.start_nanoseconds < 0 || window.duration_nanoseconds.value_or(0) < 0)
        return Error{Errc::invalid_argument,
                     "An unavailability begins before 1970 or has a negative duration"};
      for (const ScheduledMachine& machine : window.machines) {
        if (auto valid = validate(machine); !valid) return valid;
      }
    }
    return {};
  }

  Result<MachineWindows> replace() {
    MachineWindows windows = given_.windows;
    std::map<MachineKey, const MachineWindow*> seen;
    for (MachineWindow& window : windows) {
      for (ScheduledMachine& machine : std::exchange(window.machines, {})) {
        const auto [first, is_new] = seen.emplace(machine_key(machine), &window);
        if (first->second != &window)
          return machine_error(machine,
                               "appears more than once in the schedule; give it one window");
        machine.down_since = down_since(machine);
        if (is_new) window.machines.push_back(std::move(machine));
      }
    }
    for (const auto& [key, machine] : scheduled_) {
      if (machine->is_down() && !seen.contains(key))
        return machine_error(*machine, "is down and cannot leave the schedule; bring it up first");
    }
    return windows;
  }

  Result<MachineWindows> take_down() {
    MachineWindows windows = stored_.or_empty().windows;
    std::set<MachineKey> chosen;
    for (const ScheduledMachine& machine : given_.windows.front().machines) {
      const MachineKey key = machine_key(machine);
      if (!chosen.insert(key).second || scheduled_.contains(key)) continue;
      // Its agents may be scheduled by themselves, or under a name that also covers other agents.
      const std::vector<const AgentRecord*>& agents = agents_[key];
      const auto has_window = [](const AgentRecord* one) { return one->maintenance.has_value(); };
      if (agents.empty() || !std::ranges::all_of(agents, has_window))
        return machine_error(machine, unscheduled);
      windows.emplace_back(master::machine_window_of(*agents.front())).machines = {
          {.hostname = machine.hostname, .ip = machine.ip}};
    }
    for (MachineWindow& window : windows) {
      for (ScheduledMachine& machine : window.machines) {
        if (!machine.is_down() && chosen.contains(machine_key(machine))) machine.down_since = now_;
      }
    }
    return windows;
  }

  Result<MachineWindows> bring_up() {
    std::set<MachineKey> chosen;
    for (const ScheduledMachine& machine : given_.windows.front().machines) {
      const MachineKey key = machine_key(machine);
      chosen.insert(key);
      bool is_known = scheduled_.contains(key);
      for (const AgentRecord* agent : agents_[key]) {
        is_known = is_known || agent->maintenance || agent->service != AgentRecord::Service::active;
        for (const master::MachineEntry& entry : master::entries_for(stored_.or_empty(), *agent))
          chosen.insert(machine_key(*entry.machine));
      }
      if (!is_known) return machine_error(machine, unscheduled);
    }
    MachineWindows windows = stored_.or_empty().windows;
    for (MachineWindow& window : windows)
      std::erase_if(window.machines,
                    [&](const auto& one) { return chosen.contains(machine_key(one)); });
    std::erase_if(windows, [](const MachineWindow& window) { return window.machines.empty(); });
    return windows;
  }

 private:
  static constexpr const char* unscheduled = "is not part of a maintenance schedule";
  static constexpr std::size_t name_length_max = 255;

  Result<void> validate(const ScheduledMachine& machine) const {
    if (machine.hostname.empty() && machine.ip.empty())
      return Error{Errc::invalid_argument, "A machine needs a hostname or an ip"};
    if (std::max(machine.hostname.size(), machine.ip.size()) > name_length_max)
      return Error{Errc::invalid_argument,
                   "A machine's hostname and ip have at most 255 characters"};
    // The address that an agent advertises may be a name.
    const MachineKey key = machine_key(machine);
    if (machine.ip.empty() || agents_.contains(key) || scheduled_.contains(key)) return {};
    if (machine.ip.find('/') == std::string::npos && agentlib::parse_address_range(machine.ip))
      return {};
    return machine_error(machine, "has an invalid ip; write an address such as 10.0.0.4");
  }

  // A machine that enters the schedule is down if its agents were drained ahead of their own
  // windows.
  WallTime down_since(const ScheduledMachine& machine) {
    const MachineKey key = machine_key(machine);
    if (const auto known = scheduled_.find(key); known != scheduled_.end())
      return known->second->down_since;
    const auto is_down = [this](const AgentRecord* agent) {
      return agent->maintenance && agent->maintenance->begins > now_ &&
             is_drained_or_draining(*agent) &&
             master::entries_for(stored_.or_empty(), *agent).empty();
    };
    return !agents_[key].empty() && std::ranges::all_of(agents_[key], is_down) ? now_ : WallTime();
  }

  const TypedDocument<MaintenanceSchedule> stored_;
  const MaintenanceSchedule given_;  // Has the machines that the request names.
  const WallTime now_;
  std::map<MachineKey, const ScheduledMachine*> scheduled_;
  std::map<MachineKey, std::vector<const AgentRecord*>> agents_;  // For the machines of `given_`.
};

std::optional<MaintenanceWindow> scheduled_window(const MaintenanceSchedule& schedule,
                                                  const AgentRecord& agent, WallTime now) {
  const std::vector<master::MachineEntry> entries = master::entries_for(schedule, agent);
  return entries.empty() ? std::nullopt : master::agent_window(entries.front(), now);
}

}  // namespace

std::string machine_text(const ScheduledMachine& machine) {
  if (machine.hostname.empty()) return "'" + machine.ip + "'";
  return "'" + machine.hostname + "'" + (machine.ip.empty() ? "" : " (" + machine.ip + ")");
}

Result<MachineWindows> windows_after(const ClusterState& state,
                                     const wire::ChangeMaintenance& change, WallTime now) {
  MaintenanceEdit edit(state, change, now);
  if (auto valid = edit.validate(); !valid) return std::move(valid).error();
  if (change.action == wire::MaintenanceAction::schedule) return edit.replace();
  return change.action == wire::MaintenanceAction::down ? edit.take_down() : edit.bring_up();
}

// Commands that follow `before` may still be in progress, so these undo them even if the agent's
// record does not show them yet.
std::vector<ClusterCommand> agent_commands_after(const ClusterState& state,
                                                 const wire::ChangeMaintenance& change,
                                                 const MaintenanceSchedule& before, WallTime now) {
  using Action = wire::MaintenanceAction;
  const auto stored = documents::maintenance.find(state);
  const MaintenanceSchedule given = machines_in(change);
  const auto has_begun = [now](const auto& window) { return window && window->begins <= now; };
  std::vector<ClusterCommand> commands;
  for (const auto& [id, agent] : state.agents()) {
    if (change.action == Action::down) {
      std::ranges::move(master::commands_to_follow(stored.or_empty(), agent, now),
                        std::back_inserter(commands));
      continue;
    }
    const auto old = scheduled_window(before, agent, now);
    const auto next = scheduled_window(stored.or_empty(), agent, now);
    const bool is_up = change.action == Action::up && !master::entries_for(given, agent).empty();
    const bool is_replaced = is_up || change.action == Action::schedule;
    if (old != next || (is_replaced && agent.maintenance != next))
      commands.emplace_back(ScheduleMaintenance{id, next});
    if ((is_up || has_begun(old)) && !has_begun(next))
      commands.emplace_back(SetService{id, AgentRecord::Service::active, now});
  }
  return commands;
}

}  // namespace cluster::operators
