// Scales services at the leading master: it measures what their rules compare, lets the core
// decide, and stores the new number with its reason in the service's record.
//
// Created when this master begins to lead, and destroyed when it stops. Node thread only.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "api/rules/scaling_core.hpp"
#include "cluster/metrics.hpp"
#include "master/controllers/services/changes.hpp"
#include "master/controllers/services/scaling_sources.hpp"
#include "master/driver.hpp"
#include "runtime/host.hpp"

namespace cluster::services {

class ScalingManager {
 public:
  // `state` and the driver must outlive this object. `http` may be empty; then rules that need it
  // have no values.
  ScalingManager(runtime::Host&, const ClusterState& state, master::MasterDriver&, HttpClient http);
  ScalingManager(const ScalingManager&) = delete;
  ScalingManager& operator=(const ScalingManager&) = delete;

  // Call it after each applied entry, when the state already shows the effects.
  void on_applied(const std::vector<ClusterEvent>&);

  // The latest values of all rules.
  Metrics metrics() const;

 private:
  struct Scaled {
    Time due{};          // When to look at the service next.
    Time measured_at{};  // When the last measurement began.
    bool is_measuring = false;
    KnownService stored{};
    std::uint32_t ready = 0;
    ScalingCore core{};
    std::shared_ptr<GrowthRates> rates = std::make_shared<GrowthRates>();
    std::vector<RuleReading> readings{};
  };

  void wake();
  void begin(const std::string& name, master::Timestamp, const master::Core&);
  void decide(const std::string& name, std::vector<ScalingSample>);
  void store(const std::string& name, const ScalingResult&, std::uint32_t before, int tries);
  void set_alarm();

  runtime::Host& host_;
  const ClusterState& state_;
  master::MasterDriver& master_;
  const Logger logger_;
  ScalingSources sources_;
  std::map<std::string, Scaled> services_;
  std::unique_ptr<runtime::Alarm> alarm_;
  runtime::Lifeline lifeline_;
};

}  // namespace cluster::services
