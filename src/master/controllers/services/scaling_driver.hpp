// Scales services at the leading master: it measures what their rules compare, lets the core
// decide, and stores the new number with its reason in the service's record.
//
// The keys are the names of services. A key is held during a measurement.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "api/rules/scaling_core.hpp"
#include "cluster/metrics.hpp"
#include "master/control/controller.hpp"
#include "master/controllers/services/scaling_sources.hpp"

namespace cluster::services {

class ScalingManager final : public master::Controller {
 public:
  explicit ScalingManager(master::ControllerContext&);

  void on_applied(const std::vector<ClusterEvent>&) override;
  void reconcile(const std::string& name, const master::ControllerTurn&) override;
  Metrics metrics() const override;  // The latest values of all rules.
  std::string broken_invariant() const override;

 private:
  struct Scaled {
    Time measured_at{};  // When the last measurement began.
    std::uint32_t ready = 0;
    ScalingCore core{};
    std::shared_ptr<GrowthRates> rates = std::make_shared<GrowthRates>();
    std::vector<RuleReading> readings{};
  };

  void decide(const std::string& name, std::vector<ScalingSample>);
  void store(const std::string& name, const ScalingResult&, std::uint32_t before, int tries);

  master::ControllerContext& context_;
  ScalingSources sources_;
  std::map<std::string, Scaled> services_;
};

}  // namespace cluster::services
