#include "node/gateway/web/history.hpp"

#include <algorithm>
#include <chrono>
#include <limits>
#include <set>
#include <utility>

#include "api/lists/text.hpp"
#include "base/text/json_writer.hpp"
#include "node/gateway/web/lists/row_json.hpp"

namespace cluster::gateway {
namespace {

constexpr Duration interval = std::chrono::seconds(10);
constexpr std::size_t series_max = 2000;
constexpr double no_value = std::numeric_limits<double>::quiet_NaN();

const char* name_of(Metric::Kind kind) { return kind == Metric::Kind::gauge ? "gauge" : "counter"; }

std::set<std::string, std::less<>> names_in(std::string_view text) {
  std::set<std::string, std::less<>> names;
  while (!text.empty()) {
    const std::size_t comma = std::min(text.find(','), text.size());
    if (comma > 0) names.emplace(text.substr(0, comma));
    text.remove_prefix(std::min(comma + 1, text.size()));
  }
  return names;
}

}  // namespace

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
  std::string text;
  JsonWriter out(text);
  out.open_object();
  const auto age = interval * static_cast<std::int64_t>(count - 1);
  out.field("begins", operators::iso_text(
                          last_ - std::chrono::duration_cast<std::chrono::milliseconds>(age)));
  out.field("interval", interval / std::chrono::seconds(1));
  out.key("series");
  out.open_array();
  for (const auto& [name, series] : series_) {
    const std::string_view family = std::string_view(name).substr(0, name.find('{'));
    if (!names.empty() && !names.contains(name) && !names.contains(family)) continue;
    out.open_object();
    out.field("name", name);
    out.field("help", series.help);
    out.field("kind", name_of(series.kind));
    out.key("values");
    out.open_array();
    for (std::size_t i = taken_ - count; i < taken_; ++i) out.value(series.values[i % samples]);
    out.close_array();
    out.close_object();
  }
  out.close_array();
  out.close_object();
  call.respond(std::move(text));
}

}  // namespace cluster::gateway
