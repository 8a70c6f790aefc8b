// Measures the ages of ended jobs, and lets the old ones expire (api/model/job_ages.hpp).
#pragma once

#include "master/control/controller.hpp"

namespace cluster::master {

class JobExpiry final : public Controller {
 public:
  explicit JobExpiry(ControllerContext& context) : context_(context) { start_once(); }

  void on_applied(const std::vector<ClusterEvent>&) override { start_once(); }
  void reconcile(const std::string& key, const ControllerTurn&) override;

 private:
  void start_once();  // Waits for the format that has lifetimes.

  ControllerContext& context_;
  Time counted_until_ = time_never;
};

}  // namespace cluster::master
