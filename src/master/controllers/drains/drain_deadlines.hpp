// Stops the tasks of batches that still run at the deadline of their agent's drain. The keys are
// the ids of agents.
#pragma once

#include "master/control/controller.hpp"

namespace cluster::master {

class DrainDeadlines final : public Controller {
 public:
  explicit DrainDeadlines(ControllerContext&);

  void on_applied(const std::vector<ClusterEvent>&) override;
  void reconcile(const std::string& key, const ControllerTurn&) override;

 private:
  ControllerContext& context_;
};

}  // namespace cluster::master
