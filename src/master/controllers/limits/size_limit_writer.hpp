// Stores the size limits of the leader's options, which so become those of the cluster.
#pragma once

#include "master/control/controller.hpp"

namespace cluster::master {

class SizeLimitWriter final : public Controller {
 public:
  explicit SizeLimitWriter(ControllerContext&);

  void reconcile(const std::string& key, const ControllerTurn&) override;

 private:
  ControllerContext& context_;
};

}  // namespace cluster::master
