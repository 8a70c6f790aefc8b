// The controller that calls the URLs of failed jobs.
#pragma once

#include <string>
#include <vector>

#include "master/control/controller.hpp"
#include "master/controllers/notices/core.hpp"

namespace cluster::notices {

class NoticeManager final : public master::Controller {
 public:
  explicit NoticeManager(master::ControllerContext&);

  void on_applied(const std::vector<ClusterEvent>&) override;
  void reconcile(const std::string& key, const master::ControllerTurn&) override;
  Metrics metrics() const override { return core_.metrics(); }
  std::string broken_invariant() const override { return core_.broken_invariant(); }

 private:
  master::ControllerContext& context_;
  NoticeCore core_;
};

}  // namespace cluster::notices
