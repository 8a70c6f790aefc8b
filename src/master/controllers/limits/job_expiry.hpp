// Measures the ages of ended jobs, and lets the old ones expire (api/model/job_ages.hpp).
#pragma once

#include "master/control/controller.hpp"

namespace cluster::master {

class JobExpiry final : public Controller {
 public:
  explicit JobExpiry(ControllerContext&);

  void reconcile(const std::string& key, const ControllerTurn&) override;

 private:
  ControllerContext& context_;
  Time counted_until_;
};

}  // namespace cluster::master
