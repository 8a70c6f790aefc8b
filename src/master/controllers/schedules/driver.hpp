// The controller of schedules: it proposes the commands of their engine.
#pragma once

#include <string>
#include <vector>

#include "master/control/controller.hpp"
#include "master/controllers/schedules/core.hpp"

namespace cluster::schedules {

class ScheduleManager final : public master::Controller {
 public:
  explicit ScheduleManager(master::ControllerContext&);

  void on_applied(const std::vector<ClusterEvent>&) override;
  void reconcile(const std::string& key, const master::ControllerTurn&) override;
  Metrics metrics() const override { return core_.metrics(); }
  std::string broken_invariant() const override { return core_.broken_invariant(); }

 private:
  master::ControllerContext& context_;
  ScheduleCore core_;
};

}  // namespace cluster::schedules
