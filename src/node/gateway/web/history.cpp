#include "node/gateway/web/history.hpp"

#include <algorithm>
#include <chrono>
#include <limits>
#include <set>
#include <utility>

#include "base/text/parse.hpp"
#include "node/gateway/web/response_tables.hpp"

namespace cluster::gateway {

struct HistoryResponse {
  struct Series {
    std::string_view name;
    std::string_view help;
    Metric::Kind kind;
    std::vector<double> values{};  // NaN becomes null.
  };
  WallTime begins;
  std::vector<Series> series{};
};

namespace {

constexpr Duration interval = std::chrono::seconds(10);
constexpr std::size_t series_max = 2000;
constexpr double no_value = std::numeric_limits<double>::quiet_NaN();

const char* name_of(Metric::Kind kind) { return kind == Metric::Kind::gauge ? "gauge" : "counter"; }

std::set<std::string, std::less<>> names_in(std::string_view text) {
  const auto names = split<std::string>(text, ",", EmptyFields::drop);
  return {names.begin(), names.end()};
}

const FieldTable<HistoryResponse::Series>& metric_series_table() {
  using Row = HistoryResponse::Series;
  static const auto& table = *new FieldTable<Row>(
      "MetricSeries", "The samples of one metric.",
      {{"name", &Row::name},
       {"help", &Row::help},
       {"kind", [](const Row& row) { return name_of(row.kind); }, SchemaType{"=gauge,counter"}},
       {"values", &Row::values, SchemaType{"[number|null]"}}});
  return table;
}

}  // namespace

const FieldTable<HistoryResponse>& metrics_history_table() {
  using Row = HistoryResponse;
  static const auto& table = *new FieldTable<Row>(
      "MetricsHistory", "Samples from `begins` on, every `interval` seconds.",
      {{"begins", &Row::begins},
       {"interval", [](const Row&) { return interval / std::chrono::seconds(1); }},
       {"series", &Row::series, metric_series_table()}});
  return table;
}

MetricsHistory::MetricsHistory(const MasterParts& parts)
    : parts_(parts), alarm_(parts.host.make_alarm([this] { sample(); })) {
  sample();
}

void MetricsHistory::sample() {
  const std::size_t place = taken_++ % samples;
  for (auto& [name, series] : series_) series.values[place] = no_value;
  for (const Metric& metric : parts_.metrics()) {
    // The buckets of histograms are many, and nobody draws them.
    if (metric.name.find("_bucket{") != std::string::npos) continue;
    auto known = series_.find(metric.name);
    if (known == series_.end()) {
      if (series_.size() >= series_max) continue;
      known = series_.emplace(metric.name, Series{.help = metric.help, .kind = metric.kind}).first;
      known->second.values.fill(no_value);
    }
    known->second.values[place] = metric.value;
  }
  // A metric without any value in the last hour makes room for others.
  std::erase_if(series_, [](const auto& entry) {
    return std::ranges::none_of(entry.second.values, [](double one) { return one == one; });
  });
  last_ = parts_.host.wall_now();
  alarm_->set(parts_.host.now() + interval);
}

void MetricsHistory::respond(const WebCall& call) const {
  const auto names = names_in(call.parameter("names"));
  const std::size_t count = std::min(taken_, samples);
  const auto age = interval * static_cast<std::int64_t>(count - 1);
  HistoryResponse history{.begins =
                              last_ - std::chrono::duration_cast<std::chrono::milliseconds>(age)};
  for (const auto& [name, series] : series_) {
    const std::string_view family = std::string_view(name).substr(0, name.find('{'));
    if (!names.empty() && !names.contains(name) && !names.contains(family)) continue;
    history.series.push_back({name, series.help, series.kind});
    for (std::size_t i = taken_ - count; i < taken_; ++i)
      history.series.back().values.push_back(series.values[i % samples]);
  }
  call.respond(metrics_history_table().short_json(history));
}

}  // namespace cluster::gateway
