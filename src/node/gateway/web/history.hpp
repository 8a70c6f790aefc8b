// Keeps the metrics of the last hour in memory, so that the web UI can draw them without another
// server: one value every 10 seconds. It needs at most 6 MB, for 2,000 metrics.
#pragma once

#include <array>
#include <cstddef>
#include <map>
#include <memory>
#include <string>

#include "cluster/metrics.hpp"
#include "node/gateway/gateway.hpp"
#include "node/gateway/web/call.hpp"
#include "runtime/host.hpp"

namespace cluster::gateway {

// Node thread only.
class MetricsHistory {
 public:
  explicit MetricsHistory(const MasterParts&);

  // Responds with the metrics in the parameter `names`, or with all. A name without labels means
  // every metric of that name.
  void respond(const WebCall&) const;

 private:
  static constexpr std::size_t samples = 360;
  struct Series {
    std::string help;
    Metric::Kind kind = Metric::Kind::gauge;
    std::array<double, samples> values{};  // A ring; NaN: there was no value.
  };

  void sample();

  MasterParts parts_;
  std::map<std::string, Series> series_;  // By the metric's name with its labels.
  std::size_t taken_ = 0;                 // The number of samples so far.
  WallTime last_{};
  std::unique_ptr<runtime::Alarm> alarm_;
};

}  // namespace cluster::gateway
