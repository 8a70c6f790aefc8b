#include <utility>

#include "api/model/maintenance.hpp"
#include "base/field_json.hpp"
#include "base/text/lower_case.hpp"

namespace cluster {

std::string lookup_name(const ScheduledMachine& machine) {
  return lower_case(machine.hostname.empty() ? machine.ip : machine.hostname);
}

MaintenanceSchedule indexed_schedule(std::vector<MachineWindow> windows) {
  MaintenanceSchedule schedule{.windows = std::move(windows)};
  for (std::size_t window = 0; window < schedule.windows.size(); ++window) {
    const std::vector<ScheduledMachine>& machines = schedule.windows[window].machines;
    for (std::size_t i = 0; i < machines.size(); ++i)
      schedule.by_name.emplace(lookup_name(machines[i]), std::pair(window, i));
  }
  return schedule;
}

std::string to_json(const MaintenanceSchedule& schedule) {
  return fields::text_with_newer(schedule);
}

Result<MaintenanceSchedule> parse_maintenance_schedule(std::string_view json) {
  auto stored = fields::read_with_newer<MaintenanceSchedule>(json, "the maintenance schedule");
  if (!stored) return stored;
  MaintenanceSchedule schedule = indexed_schedule(std::move(stored->windows));
  schedule.newer = std::move(stored->newer);
  return schedule;
}

}  // namespace cluster
