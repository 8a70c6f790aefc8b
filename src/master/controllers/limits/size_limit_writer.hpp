// Stores the size limits of the leader's options, which so become those of the cluster.
#pragma once

#include "master/control/controller.hpp"

namespace cluster::master {

class SizeLimitWriter final : public Controller {
 public:
  explicit SizeLimitWriter(ControllerContext& context) : context_(context) { wake_once(); }

  void on_applied(const std::vector<ClusterEvent>&) override { wake_once(); }
  void reconcile(const std::string& key, const ControllerTurn&) override;

 private:
  void wake_once();  // Waits for the format that has limits.

  ControllerContext& context_;
  bool was_woken_ = false;
};

}  // namespace cluster::master
