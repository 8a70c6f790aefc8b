#include "api/rules/scaling_replay.hpp"

#include <algorithm>
#include <utility>

#include "api/rules/scaling_core.hpp"
#include "api/rules/scaling_decisions.hpp"

namespace cluster::services {
namespace {

ScalingSample sample_at(const ScalingRule& rule, const RecordedValues& moment, std::size_t index,
                        std::uint32_t instances) {
  if (rule.metric == ScalingMetric::schedule) return {};
  const std::optional<double> value =
      index < moment.values.size() ? moment.values[index] : std::nullopt;
  if (!value) return {.problem = "the history has no value"};
  if (!needs_instances(rule)) return {.value = *value, .instances = 1};
  if (instances == 0) return {};
  const double total = moment.instances ? *value * *moment.instances : *value;
  return {.value = total, .instances = instances};
}

}  // namespace

ReplayReport replay(const ScalingSettings& settings, std::uint32_t instances,
                    const std::vector<RecordedValues>& history) {
  ReplayReport report{.least = instances, .most = instances};
  report.overloaded.resize(settings.rules.size());
  ServiceRecord service{.name = "recorded", .instances = instances};
  ScalingCore core;
  double sum = 0;
  std::size_t count = 0;
  std::size_t moment = 0;
  const auto interval = std::max<WallTime::duration>(
      std::chrono::duration_cast<WallTime::duration>(settings.interval), std::chrono::seconds(1));
  for (WallTime at = history.front().at; at <= history.back().at; at += interval) {
    while (moment + 1 < history.size() && history[moment + 1].at <= at) ++moment;
    ScalingInput input{.now = Time(at.time_since_epoch()),
                       .wall = at,
                       .instances = service.instances,
                       .ready = service.instances,
                       .samples = {}};
    for (std::size_t i = 0; i < settings.rules.size(); ++i) {
      input.samples.push_back(sample_at(settings.rules[i], history[moment], i, service.instances));
    }
    const ScalingResult result = core.decide(settings, input);
    for (std::size_t i = 0; i < settings.rules.size(); ++i) {
      const double capacity = settings.rules[i].target * result.instances;
      const bool is_over = settings.rules[i].target > 0 && input.samples[i].value > capacity;
      if (is_over) report.overloaded[i] += settings.interval;
    }
    const bool is_decided = result.instances != service.instances;
    if (is_decided) scale(service, result.instances, result.why, at);
    if (is_decided || (result.is_doubt_lasting && note(service, result.doubt, at))) {
      report.decisions.push_back(service.decisions.back());
    }
    report.least = std::min(report.least, service.instances);
    report.most = std::max(report.most, service.instances);
    sum += service.instances;
    ++count;
  }
  report.average = sum / static_cast<double>(count);
  return report;
}

}  // namespace cluster::services
