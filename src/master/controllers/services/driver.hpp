// The controller of services: it feeds their engine with applied entries and agents' reports, and
// carries out its commands and requests.
#pragma once

#include <string>
#include <vector>

#include "master/control/controller_roles.hpp"
#include "master/controllers/services/core.hpp"

namespace cluster::services {

class ServiceManager final : public master::InstanceCounter {
 public:
  explicit ServiceManager(master::ControllerContext&);

  void on_applied(const std::vector<ClusterEvent>&) override;
  void on_report(const TaskKey&, const TaskStatus&) override;
  void reconcile(const std::string& key, const master::ControllerTurn&) override;
  Metrics metrics() const override { return core_.metrics(); }

  // See `ServiceCore`.
  std::vector<wire::VersionCount> counts(const std::string& service) const override {
    return core_.counts(service);
  }
  std::string broken_invariant() const override { return core_.broken_invariant(); }

 private:
  void ask(const ApprovalRequest&);
  void ask(const VolumeRequest&);

  master::ControllerContext& context_;
  ServiceCore core_;
};

}  // namespace cluster::services
