#include "master/service_rules/rollout.hpp"

#include <algorithm>
#include <string_view>

#include "base/text/parse.hpp"

namespace cluster::services {
namespace {

std::uint32_t without(std::uint32_t a, std::uint32_t b) { return a > b ? a - b : 0; }

std::uint32_t part_of(std::uint32_t whole, std::uint32_t percent, bool round_up) {
  const std::uint64_t hundredths = std::uint64_t{whole} * percent;
  return static_cast<std::uint32_t>((hundredths + (round_up ? 99 : 0)) / 100);
}

// Returns the step that keeps at least `least` instances ready, and at most `running_max` running.
RolloutStep step_within(const RolloutCounts& now, std::uint32_t least, std::uint32_t running_max) {
  // Instances that are not ready may go too, but not for others that are no better.
  const std::uint32_t still_needed = without(least, now.staying_ready);
  return {.start = std::min(now.missing, without(running_max, now.running)),
          .stop = without(now.leaving, still_needed),
          .stop_ready_max = without(now.staying_ready + now.leaving_ready, least)};
}

}  // namespace

std::uint32_t ready_min(const DeploymentSettings& settings, std::uint32_t wanted) {
  return part_of(wanted, settings.healthy_min, true);
}

RolloutStep next_step(const RolloutCounts& now, const DeploymentSettings& settings) {
  const std::uint32_t least = ready_min(settings, now.wanted);
  std::uint32_t running_max = now.wanted + part_of(now.wanted, settings.extra_max, false);
  if (running_max == least) ++running_max;  // Otherwise no instance could be replaced.
  return step_within(now, least, running_max);
}

RolloutStep next_step_alone(const RolloutCounts& now, const DeploymentSettings& settings) {
  // Nothing could start before an unreachable instance has ended, so the others go on until then.
  if (now.wanted > 0 && now.old_away > 0 && now.leaving_ready > 0) return {};
  if (now.old > 0) return {.start = 0, .stop = now.leaving, .stop_ready_max = now.leaving};
  return step_within(now, std::min(ready_min(settings, now.wanted), without(now.wanted, 1)),
                     now.wanted);
}

std::uint32_t limit_of_batch(const DeploymentSettings& settings, std::uint32_t batch,
                             std::uint32_t wanted) {
  if (batch >= settings.batches.size()) return wanted;
  std::string_view text = settings.batches[batch];
  const bool is_percentage = text.ends_with('%');
  const std::uint32_t number = take_number<std::uint32_t>(text).value_or(1);
  return std::min(wanted, is_percentage ? part_of(wanted, number, true) : number);
}

std::uint32_t last_batch(const DeploymentSettings& settings) {
  // The first batch of `blue_green` starts the new instances, and the second replaces the old ones.
  if (settings.kind == DeploymentKind::blue_green) return 1;
  return static_cast<std::uint32_t>(settings.batches.size());
}

}  // namespace cluster::services
