// Tests scaling rules on recorded values: says what they would have done, and when. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "api/model/service.hpp"

namespace cluster::services {

// The values of one moment. They hold until the next one.
struct RecordedValues {
  WallTime at{};
  // How many instances shared the load then. If it is known, values of rules about instances are
  // averages of these; otherwise they are sums.
  std::optional<std::uint32_t> instances{};
  std::vector<std::optional<double>> values{};  // One for each rule; none for schedules.
};

struct ReplayReport {
  std::vector<ScalingDecision> decisions{};  // Includes remarks, which change no number.
  std::uint32_t least = 0;                   // The lowest number of instances.
  std::uint32_t most = 0;
  double average = 0;
  // For how long the instances had more load than the target of each rule. 0 for other rules.
  std::vector<Duration> overloaded{};
};

// Begins with `instances` instances; added ones are ready at once. `history` is in the order of
// time and has two moments or more.
ReplayReport replay(const ScalingSettings&, std::uint32_t instances,
                    const std::vector<RecordedValues>& history);

}  // namespace cluster::services
