// link: cluster::client
// runs: 50000
// Reads what the rules of services depend on: schedules, metrics of instances, answers of
// Prometheus and recorded history. Whatever arrives is refused with a reason or understood.
//
// The first byte of an input selects the kind.
#include <cmath>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "api/model/cron.hpp"
#include "base/check.hpp"
#include "base/metrics/prometheus.hpp"
#include "client/services/scaling_history.hpp"

namespace {

using namespace cluster;

template <class T>
bool is_good(const Result<T>& read) {
  if (!read) CLUSTER_CHECK(!read.error().context.empty(), "a refusal says why");
  return read.has_value();
}

void read_schedule(std::string_view text) {
  const auto times = parse_cron(text);
  if (!is_good(times)) return;
  const WallTime now(std::chrono::seconds(1'800'000'000));
  const auto latest = latest_time(*times, now);
  CLUSTER_CHECK(latest && *latest <= now, "an accepted schedule has a time");
  CLUSTER_CHECK(latest_time(*times, *latest) == latest, "that time is one of the schedule");
}

// The first line chooses series of the page that follows.
void read_page(std::string_view text) {
  const std::size_t end = std::min(text.find('\n'), text.size());
  const auto selector = parse_selector(text.substr(0, end));
  if (!is_good(selector)) return;
  const auto sum = sum_of_metric(text.substr(end), *selector);
  if (is_good(sum)) CLUSTER_CHECK(!selector->name.empty(), "a metric has a name");
}

void read_response(std::string_view text) {
  const auto value = read_query_response(text);
  if (is_good(value)) CLUSTER_CHECK(!std::isnan(*value), "a value is a number");
}

void read_history(std::string_view text) {
  const ScalingSettings settings{
      .rules = {{.metric = ScalingMetric::service, .target = 1, .query = "a"}}};
  const auto history = calls::parse_scaling_history(text, settings);
  if (!is_good(history)) return;
  CLUSTER_CHECK(history->front().at < history->back().at, "the times differ and are sorted");
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  if (size == 0) return 0;
  const std::string_view text(reinterpret_cast<const char*>(data) + 1, size - 1);
  switch (data[0] % 4) {
    case 0: read_schedule(text); break;
    case 1: read_page(text); break;
    case 2: read_response(text); break;
    default: read_history(text); break;
  }
  return 0;
}

std::vector<std::string> fuzz_corpus() {
  const auto kind = [](char number, std::string_view text) { return number + std::string(text); };
  return {kind(0, "*/15 8-18/2 1,15 jan-mar mon"),
          kind(1, "a{b=\"c\"}\na{b=\"c\",d=\"e\\\"\"} 1.5e3 17\na 2\n# HELP a\n"),
          kind(2, R"({"status":"success","data":{"resultType":"vector","result":[)"
                  R"({"metric":{},"value":[1.5,"2"]}]}})"),
          kind(3, "time,a\n2026-03-02T08:00:00Z,1\n1772438460,2\n{\"time\":3,\"a\":4}\n")};
}
