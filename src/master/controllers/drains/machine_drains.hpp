// Applies the maintenance schedule to agents that join later, or that an earlier leader has not
// changed. The keys are the ids of agents.
#pragma once

#include <string>
#include <vector>

#include "master/control/controller.hpp"

namespace cluster::master {

class MachineDrains final : public Controller {
 public:
  explicit MachineDrains(ControllerContext&);

  void on_applied(const std::vector<ClusterEvent>&) override;
  void reconcile(const std::string& key, const ControllerTurn&) override;

 private:
  void wake_scheduled();

  ControllerContext& context_;
  bool has_schedule_ = false;
};

}  // namespace cluster::master
