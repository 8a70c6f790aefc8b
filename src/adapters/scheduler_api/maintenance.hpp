// Finds the agents that are to be maintained, and the frameworks that have tasks there.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>

#include "api/model/records.hpp"
#include "cluster/types.hpp"
#include "master/replica/driver.hpp"
#include "runtime/host.hpp"

namespace cluster::gateway {

struct PlannedMaintenance {
  MaintenanceWindow window{};
  std::string hostname{};
  Endpoint http{};
  std::set<FrameworkId> frameworks{};  // They have tasks there; as `whole_framework`.
  bool is_https = false;

  friend bool operator==(const PlannedMaintenance&, const PlannedMaintenance&) = default;
};
using MaintenancePlan = std::map<AgentId, PlannedMaintenance>;

// Calls the observer with each change of the plan. Node thread only.
class MaintenanceWatch {
 public:
  using Observer = std::function<void(std::shared_ptr<const MaintenancePlan>)>;

  // Both must outlive it.
  MaintenanceWatch(runtime::Host&, registry::RegistryDriver&, Observer);
  MaintenanceWatch(const MaintenanceWatch&) = delete;
  MaintenanceWatch& operator=(const MaintenanceWatch&) = delete;

 private:
  void look();

  runtime::Host& host_;
  registry::RegistryDriver& registry_;
  const Observer observer_;
  MaintenancePlan plan_;
  bool is_due_ = false;  // The alarm is set.
  std::unique_ptr<runtime::Alarm> alarm_;
  runtime::Lifeline lifeline_;
};

}  // namespace cluster::gateway
