// The request that changes the maintenance of machines, on the admin lane of masters
// (admin_body.hpp).
#pragma once

#include <array>
#include <cstdint>
#include <string_view>
#include <vector>

#include "api/model/maintenance.hpp"
#include "api/wire/admin_body.hpp"
#include "cluster/fields.hpp"

namespace cluster::wire {

enum class MaintenanceAction : std::uint8_t {
  schedule = 0,  // `windows` replace the schedule, and the windows of single agents.
  down = 1,      // The `machines` are drained, and get no tasks until they are up.
  up = 2,        // The `machines` leave the schedule, and their agents return to service.
};

// The response is Done, once the agents have changed too.
struct ChangeMaintenance {
  MaintenanceAction action = MaintenanceAction::schedule;
  std::vector<MachineWindow> windows{};
  std::vector<ScheduledMachine> machines{};
  CLUSTER_FIELDS(action, windows, machines)
  friend bool operator==(const ChangeMaintenance&, const ChangeMaintenance&) = default;
};

inline RequestDescriptor descriptor_of(const ChangeMaintenance&) {
  return {.effect = changes_despite_migration(),
          .is_json = true,
          .permission = for_cluster(Right::agents, "change the maintenance of machines"),
          .no_route = "Mesos' operator API sends it"};
}

using MaintenanceRequests = NamedTypes<Named<"changeMaintenance", ChangeMaintenance>>;
template <In<MaintenanceRequests> T>
inline constexpr bool is_admin_body<T> = true;

}  // namespace cluster::wire

template <>
struct cluster::Words<cluster::wire::MaintenanceAction> {
  static constexpr std::array<std::string_view, 3> all{"schedule", "down", "up"};
};
