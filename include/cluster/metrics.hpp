// Counters and gauges as plain values, which the host collects. There is no global list: each
// object that counts something has a `metrics()` method.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "cluster/field_lists.hpp"

namespace cluster {

struct Metric {
  // A histogram is listed as one metric for each of its Prometheus series: "..._bucket{le="0.001"}"
  // for each bound, which counts the values up to it, then "..._sum" and "..._count".
  enum class Kind : std::uint8_t { counter, gauge, histogram };

  // A valid Prometheus name with labels, which can be exported as it is:
  // "cluster_log_appends_total", "cluster_log_peer_lag{peer="2"}".
  std::string name;
  std::string help;
  Kind kind = Kind::counter;
  double value = 0;

  CLUSTER_FIELDS(name, help, kind, value)
  friend bool operator==(const Metric&, const Metric&) = default;
};
template <>
struct field_lists::EnumWords<Metric::Kind> {
  static constexpr std::array<std::string_view, 3> all{"counter", "gauge", "histogram"};
};

using Metrics = std::vector<Metric>;

// Formats the metrics in Prometheus' text format, in the given order. Metrics of one family must be
// adjacent.
std::string to_prometheus(const Metrics&);

}  // namespace cluster
