// Decides how many instances a service needs, from measured values. Pure: the leading master and
// tests of rules on recorded history (`cluster scaling test`) use the same code.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <vector>

#include "api/model/service.hpp"

namespace cluster::services {

// The measured value of one rule.
struct ScalingSample {
  // For rules about instances, the sum over the measured ones; otherwise the result.
  double value = 0;
  std::uint32_t instances = 0;  // How many were measured; 0: there is no value yet.
  std::string problem{};        // Why there is no value.
};

struct ScalingInput {
  Time now{};
  WallTime wall{};
  std::uint32_t instances = 0;           // The number that is wanted at present.
  std::uint32_t ready = 0;               // How many of them are ready.
  std::vector<ScalingSample> samples{};  // One for each rule, in their order.
};

// The number of instances that a rule wants because of its sample.
struct RuleReading {
  std::string rule{};
  std::optional<double> value{};  // As the target or the steps are compared with it.
  std::uint32_t wish = 0;         // The number of instances that this rule wants.
  std::string why{};
  friend bool operator==(const RuleReading&, const RuleReading&) = default;
};

struct ScalingResult {
  std::uint32_t instances = 0;
  std::string why{};  // Why this is another number than before.
  // Why the number may be wrong: a metric is missing, or a limit is reached. Does not contain
  // values, so that it stays the same while the reason does.
  std::string doubt{};
  bool is_doubt_lasting = false;  // `doubt` has been the same for some time, even if it is empty.
  std::vector<RuleReading> readings{};
};

// True if the rule has no value while no instance runs, so it cannot start the first one.
bool needs_instances(const ScalingRule&);

// Returns the rule's name, or its metric if it has none.
std::string name_of(const ScalingRule&);

// Decides for one service. It remembers what the rules wanted during the last minutes; a new leader
// begins without that and therefore removes no instance until `down_after` has passed.
class ScalingCore {
 public:
  ScalingResult decide(const ScalingSettings&, const ScalingInput&);

 private:
  struct Wish {
    Time at{};  // When it was last wanted.
    std::uint32_t instances = 0;
  };

  void remember(Time now, std::uint32_t instances);
  std::uint32_t lowest_since(Time) const;
  std::uint32_t highest_since(Time) const;
  void judge(ScalingResult&);

  std::deque<Wish> wishes_;               // The oldest first.
  std::optional<std::uint32_t> decided_;  // Another number than this was requested by somebody.
  std::string doubt_;
  std::uint32_t doubt_count_ = 0;
};

// Adds a remark to the service's decisions: the number was kept although it may be wrong, or, if
// `doubt` is empty, there is no doubt any more. Returns false if the latest remark says that
// already.
bool note(ServiceRecord&, const std::string& doubt, WallTime at);

struct StoppedService {
  ScalingCause cause = ScalingCause::project_stop;
  std::uint32_t instances = 0;  // It starts again with so many.
};
// Returns none unless a stop of its project, a shutdown or an update is the reason why the service
// has no instances. Its scaling rules rest meanwhile.
std::optional<StoppedService> stop_of_service(const ServiceRecord&);
// Returns the number of instances with which a deployment of these scaling rules begins.
std::uint32_t instances_to_deploy(const ServiceRecord&, const ScalingSettings&);

}  // namespace cluster::services
