#include "master/loss_policy.hpp"

#include <algorithm>

#include "base/check.hpp"
#include "master/saturating.hpp"

namespace cluster::master {
namespace {

constexpr int agent_timeouts_of_partition = 8;
constexpr std::size_t tasks_per_loss_interval = 50;

}  // namespace

Duration LossPolicy::silent_after() const {
  const Duration timeout = options_.agent_timeout;
  return std::clamp(options_.ping_interval * 2, timeout / 2, timeout);
}

Duration LossPolicy::partition_timeout() const {
  if (options_.partition_timeout > Duration::zero()) return options_.partition_timeout;
  return options_.agent_timeout * agent_timeouts_of_partition;
}

void LossPolicy::observe(Time now, Census census) {
  const bool was_partition = is_partition();
  const bool was_total = census_.responsive == 0;
  are_agents_returning_ = census.responsive > census_.responsive && census.silent < census_.silent;
  census_ = census;
  if (!was_partition || was_total) partition_ends_ = saturating_add(now, partition_timeout());
  if (!was_partition) responsive_max_ = census.responsive;
  // The last agents of a large cluster may reach a new leader long after the majority.
  const bool is_still_healing =
      !was_partition && now < grace_ends_ && are_agents_returning_ && census.silent < silent_min_;
  if (census.responsive > responsive_max_ || is_still_healing) {
    // The network is healing, and the others may still be waiting to reconnect.
    responsive_max_ = census.responsive;
    silent_min_ = census.silent;
    grace_ends_ = now + options_.agent_timeout;
  }
  if (census.silent == 0) grace_ends_ = Time::min();

  while (!recent_losses_.empty() && now - recent_losses_.front() >= partition_timeout())
    recent_losses_.pop_front();
  if (recent_losses_.empty()) agents_before_losses_ = 0;
  agents_before_losses_ = std::max(agents_before_losses_, census.responsive + census.silent);
}

Time LossPolicy::suspended_until() const {
  if (!is_partition()) return grace_ends_;
  return census_.responsive == 0 ? time_never : std::max(grace_ends_, partition_ends_);
}

bool LossPolicy::is_suspended(Time now) const { return now < suspended_until(); }

bool LossPolicy::may_lose(Time now) const {
  if (is_suspended(now)) return false;
  const std::size_t burst_max =
      agents_before_losses_ * std::min(options_.agent_loss_burst_percent, 100U) / 100;
  return now >= next_loss_ || (recent_losses_.size() < burst_max && !are_agents_returning_);
}

void LossPolicy::on_loss(Time now, std::size_t tasks) {
  CLUSTER_CHECK(may_lose(now), "no agent is lost during a partition, or faster than the limit");
  const Duration interval = options_.agent_loss_interval;
  const Duration of_tasks = interval * static_cast<Duration::rep>(tasks) /
                            static_cast<Duration::rep>(tasks_per_loss_interval);
  recent_losses_.push_back(now);
  next_loss_ = now + std::max(interval, std::min(of_tasks, options_.agent_timeout));
}

}  // namespace cluster::master
