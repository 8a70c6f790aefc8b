// Runs the engine of schedules at the leading master.
//
// Created when this master begins to lead, and destroyed when it stops. Node thread only.
#pragma once

#include <memory>
#include <vector>

#include "master/controllers/schedules/core.hpp"
#include "master/driver.hpp"
#include "runtime/host.hpp"

namespace cluster::schedules {

class ScheduleManager {
 public:
  // `state` and the driver must outlive this object.
  ScheduleManager(runtime::Host&, const ClusterState& state, master::MasterDriver&,
                  ScheduleTuning = {});
  ScheduleManager(const ScheduleManager&) = delete;
  ScheduleManager& operator=(const ScheduleManager&) = delete;

  // Call it after each applied entry, when the state already shows the effects.
  void on_applied(const std::vector<ClusterEvent>&);

  Metrics metrics() const { return core_.metrics(); }

 private:
  void settle();
  void set_alarm() { alarm_->set(core_.deadline()); }

  master::MasterDriver& master_;
  ScheduleCore core_;
  std::unique_ptr<runtime::Alarm> alarm_;
  runtime::Lifeline lifeline_;
};

}  // namespace cluster::schedules
