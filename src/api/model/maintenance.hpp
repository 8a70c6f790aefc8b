// The maintenance schedule of machines. A machine is named by its host name or address, so its
// entry applies to every agent that runs there, now or later. master/machine_maintenance.hpp has
// the rules.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "api/model/document_kind.hpp"
#include "cluster/fields.hpp"
#include "cluster/result.hpp"
#include "cluster/types.hpp"

namespace cluster {

// One of the names may be empty. They are stored as they were given, and compared without case.
struct ScheduledMachine {
  std::string hostname{};
  std::string ip{};
  WallTime down_since{};  // 0: it is not down. The leader ignores this in requests.

  bool is_down() const { return down_since != WallTime(); }
  CLUSTER_FIELDS(hostname, ip, down_since)
  friend bool operator==(const ScheduledMachine&, const ScheduledMachine&) = default;
};

struct MachineWindow {
  std::vector<ScheduledMachine> machines{};
  std::int64_t start_nanoseconds = 0;                  // Since 1970.
  std::optional<std::int64_t> duration_nanoseconds{};  // None: it has no end.
  CLUSTER_FIELDS(machines, start_nanoseconds, duration_nanoseconds)
  friend bool operator==(const MachineWindow&, const MachineWindow&) = default;
};

struct MaintenanceSchedule {
  std::vector<MachineWindow> windows{};
  std::map<std::string, std::string> newer{};  // Fields that only newer versions know.
  // Maps a machine's `lookup_name` to the index of its window and its index there. It is not
  // stored.
  std::multimap<std::string, std::pair<std::size_t, std::size_t>> by_name{};
  CLUSTER_FIELDS(windows)
  friend bool operator==(const MaintenanceSchedule&, const MaintenanceSchedule&) = default;
};

// Returns the host name in lower case, or else the address.
std::string lookup_name(const ScheduledMachine&);
// Returns a schedule with `by_name`.
MaintenanceSchedule indexed_schedule(std::vector<MachineWindow>);

std::string to_json(const MaintenanceSchedule&);
Result<MaintenanceSchedule> parse_maintenance_schedule(std::string_view json);

namespace documents {
inline constexpr DocumentKind<MaintenanceSchedule> maintenance{
    .prefix = "maintenance", .decode = parse_maintenance_schedule, .encode = to_json};
}  // namespace documents

}  // namespace cluster
