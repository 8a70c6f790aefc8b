#include "api/rules/scaling_core.hpp"

#include <algorithm>
#include <cmath>
#include <cstdio>
#include <ranges>
#include <utility>

#include "api/model/clocks.hpp"
#include "api/model/cron.hpp"
#include "api/model/service.hpp"
#include "api/rules/scaling_decisions.hpp"
#include "base/reasons/sentences.hpp"
#include "base/task/spec_rules.hpp"
#include "cluster/text.hpp"

namespace cluster::services {
namespace {

// Smaller differences from the target change nothing, so that the number does not swing.
constexpr double tolerance = 0.1;
constexpr std::uint32_t lasting_count = 3;
constexpr auto remark_interval = std::chrono::minutes(1);
constexpr std::string_view no_doubt = "all metrics can be read again, and no limit is reached";

std::string amount(double value) {
  char text[40];
  std::snprintf(text, sizeof text, std::abs(value) >= 100 ? "%.0f" : "%.3g", value);
  return text;
}

std::string count(std::uint32_t instances) {
  return std::to_string(instances) + (instances == 1 ? " instance" : " instances");
}

std::uint32_t whole(double instances) {
  return static_cast<std::uint32_t>(
      std::min<double>(std::ceil(instances - 1e-9), rules::instances_max));
}

void track_target(const ScalingRule& rule, const ScalingSample& sample, const ScalingInput& input,
                  RuleReading& reading) {
  const double present = input.instances;
  const double needed = sample.value / rule.target;
  // Instances without a value may have any load between none and the target.
  const bool has_missing = needs_instances(rule) && input.instances > sample.instances;
  const double unknown = has_missing ? input.instances - sample.instances : 0;
  if (needed > present * (1 + tolerance)) {
    reading.wish = whole(needed);
  } else if (needed + unknown < present * (1 - tolerance)) {
    reading.wish = whole(needed + unknown);
  }
  const double sharers = needs_instances(rule) ? sample.instances : std::max(present, 1.0);
  reading.value = sample.value / sharers;
  reading.why = reading.rule + " is " + amount(*reading.value) +
                (input.instances == 0 ? " while no instance runs" : " for each instance") +
                ", target " + amount(rule.target);
}

void take_step(const ScalingRule& rule, const ScalingSample& sample, const ScalingInput& input,
               RuleReading& reading) {
  reading.value = needs_instances(rule) ? sample.value / sample.instances : sample.value;
  reading.why = reading.rule + " is " + amount(*reading.value);
  const ScalingStep* step = nullptr;
  for (const ScalingStep& one : rule.steps) {
    if (one.from <= *reading.value) step = &one;
  }
  if (step == nullptr || step->change == 0) return;
  if (step->change > 0 && input.ready < input.instances) {
    reading.why += ", but the instances that were added last are not ready yet";
    return;
  }
  const std::int64_t wish = std::int64_t{input.instances} + step->change;
  reading.wish =
      static_cast<std::uint32_t>(std::clamp<std::int64_t>(wish, 0, rules::instances_max));
  reading.why += ", the step from " + amount(step->from) +
                 (step->change > 0 ? " adds " : " removes ") +
                 count(static_cast<std::uint32_t>(std::abs(std::int64_t{step->change})));
}

// Returns the doubt that the sample leaves, or "".
std::string read_sample(const ScalingSettings& settings, const ScalingRule& rule,
                        const ScalingSample& sample, const ScalingInput& input,
                        RuleReading& reading) {
  reading.wish = input.instances;
  std::string problem = sample.problem;
  if (problem.empty() && !std::isfinite(sample.value)) problem = "the value is not a number";
  if (problem.empty() && sample.value < 0 && rule.target > 0) problem = "the value is negative";
  if (!problem.empty()) {
    reading.why = problem;
    return reading.rule + ": " + problem;
  }
  if (sample.instances == 0) {
    reading.why = input.instances == 0 ? "no instance runs" : "there is no value yet";
    return {};
  }
  if (rule.target > 0) {
    track_target(rule, sample, input, reading);
  } else {
    take_step(rule, sample, input, reading);
  }
  // A running process always uses some processor time and memory, so only other rules can tell
  // whether the last instance is needed.
  const bool is_usage = rule.metric == ScalingMetric::cpu || rule.metric == ScalingMetric::memory;
  if (is_usage && settings.instances_min == 0 && reading.wish == 1) reading.wish = 0;
  return {};
}

struct ScheduledNumber {
  WallTime since{};
  std::uint32_t instances = 0;
  std::string rule{};
};

// If there are several schedules, the one whose time came last counts.
std::optional<ScheduledNumber> scheduled_number(const ScalingSettings& settings, WallTime now) {
  std::optional<ScheduledNumber> latest;
  for (const ScalingRule& rule : settings.rules) {
    if (rule.metric != ScalingMetric::schedule) continue;
    const auto times = parse_cron(rule.cron);
    const auto since = times ? latest_time(*times, now) : std::nullopt;
    if (!since) continue;
    const bool is_later = !latest || *since > latest->since ||
                          (*since == latest->since && rule.instances > latest->instances);
    if (is_later) latest = {.since = *since, .instances = rule.instances, .rule = name_of(rule)};
  }
  return latest;
}

}  // namespace

bool needs_instances(const ScalingRule& rule) {
  return rule.metric == ScalingMetric::cpu || rule.metric == ScalingMetric::memory ||
         (rule.metric == ScalingMetric::service && rule.url.empty());
}

std::string name_of(const ScalingRule& rule) {
  if (!rule.name.empty()) return rule.name;
  if (rule.metric == ScalingMetric::schedule) return "schedule " + rule.cron;
  return rule.query.empty() ? std::string(word_of(rule.metric)) : rule.query;
}

ScalingResult ScalingCore::decide(const ScalingSettings& settings, const ScalingInput& input) {
  const std::uint32_t present = input.instances;
  ScalingResult result{.instances = present};
  // Whoever sets a number keeps it for a while, as if a rule had wanted it.
  if (decided_ != present) remember(input.now, present);
  decided_ = present;
  if (present == 0 && settings.instances_min > 0) {
    result.doubt = "the number was set to 0, so the rules rest until it is set to another one";
    judge(result);
    return result;
  }

  std::uint32_t wish = 0;
  std::string why;
  for (std::size_t i = 0; i < settings.rules.size(); ++i) {
    const ScalingRule& rule = settings.rules[i];
    if (rule.metric == ScalingMetric::schedule) continue;
    RuleReading reading{.rule = name_of(rule)};
    const ScalingSample& sample = i < input.samples.size() ? input.samples[i] : ScalingSample();
    std::string doubt = read_sample(settings, rule, sample, input, reading);
    if (result.doubt.empty()) result.doubt = std::move(doubt);
    if (why.empty() || reading.wish > wish) why = reading.why;
    wish = std::max(wish, reading.wish);
    result.readings.push_back(std::move(reading));
  }
  remember(input.now, wish);
  const Time oldest = input.now - std::max(settings.up_after, settings.down_after);
  while (wishes_.size() > 1 && wishes_.front().at <= oldest) wishes_.pop_front();
  const std::uint32_t least = lowest_since(input.now - settings.up_after);
  const std::uint32_t most = highest_since(input.now - settings.down_after);
  std::uint32_t next = std::clamp(present, least, most);
  if (next < present && settings.down_after > Duration::zero()) {
    why += (why.empty() ? "at most " : "; at most ") + count(next) + " needed for " +
           to_text(settings.down_after);
  }
  const auto scheduled = scheduled_number(settings, input.wall);
  if (scheduled && scheduled->instances >= next) {
    next = scheduled->instances;
    why = scheduled->rule + " wants at least " + count(next);
  }
  if (next < settings.instances_min) why = "scaling.min is " + count(settings.instances_min);
  if (next > settings.instances_max) {
    why += ", but scaling.max is " + count(settings.instances_max);
    if (result.doubt.empty()) {
      result.doubt = "more instances are needed than scaling.max allows, which is " +
                     std::to_string(settings.instances_max);
    }
  }
  result.instances = std::clamp(next, settings.instances_min, settings.instances_max);
  if (result.instances != present) result.why = std::move(why);
  decided_ = result.instances;
  judge(result);
  return result;
}

void ScalingCore::judge(ScalingResult& result) {
  if (result.doubt != doubt_) {
    doubt_ = result.doubt;
    doubt_count_ = 0;
  }
  doubt_count_ = std::min(doubt_count_ + 1, lasting_count);
  result.is_doubt_lasting = doubt_count_ == lasting_count;
}

void ScalingCore::remember(Time now, std::uint32_t instances) {
  if (!wishes_.empty() && wishes_.back().instances == instances) {
    wishes_.back().at = now;
  } else {
    wishes_.push_back({.at = now, .instances = instances});
  }
}

// The latest wish always counts.
std::uint32_t ScalingCore::lowest_since(Time since) const {
  std::uint32_t lowest = wishes_.back().instances;
  for (const Wish& wish : wishes_) {
    if (wish.at > since) lowest = std::min(lowest, wish.instances);
  }
  return lowest;
}

std::uint32_t ScalingCore::highest_since(Time since) const {
  std::uint32_t highest = wishes_.back().instances;
  for (const Wish& wish : wishes_) {
    if (wish.at > since) highest = std::max(highest, wish.instances);
  }
  return highest;
}

std::optional<StoppedService> stop_of_service(const ServiceRecord& service) {
  if (service.instances != 0) return std::nullopt;
  for (const ScalingDecision& decision : service.decisions | std::views::reverse) {
    const ScalingCause cause = reasons::cause_of_scaling(decision);
    // A failed deployment returns to the stop that it has interrupted.
    if (cause == ScalingCause::rollback || decision.to != 0) continue;
    if (cause != ScalingCause::other) return StoppedService{cause, std::max(decision.from, 1U)};
    if (decision.from != 0) break;
  }
  return std::nullopt;
}

std::uint32_t instances_to_deploy(const ServiceRecord& service, const ScalingSettings& scaling) {
  const std::uint32_t wanted = stop_of_service(service) ? 1 : service.instances;
  return std::min(std::max(wanted, scaling.instances_min), scaling.instances_max);
}

bool note(ServiceRecord& service, const std::string& doubt, WallTime at) {
  const std::vector<ScalingDecision>& decisions = service.decisions;
  const bool has_remark = !decisions.empty() && decisions.back().from == decisions.back().to;
  const std::string said =
      has_remark && decisions.back().why != no_doubt ? decisions.back().why : "";
  if (said == doubt) return false;
  // A metric that comes and goes must not fill the list.
  if (has_remark && !has_passed(decisions.back().at, remark_interval, at)) return false;
  add_decision(service, {.at = at,
                         .from = service.instances,
                         .to = service.instances,
                         .why = doubt.empty() ? std::string(no_doubt) : doubt});
  return true;
}

}  // namespace cluster::services
