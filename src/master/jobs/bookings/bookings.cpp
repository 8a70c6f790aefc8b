#include "master/jobs/bookings/bookings.hpp"

#include <algorithm>
#include <utility>

#include "base/task/spec_rules.hpp"
#include "master/jobs/time_limits.hpp"

namespace cluster::jobs {

bool gives_way(const StageSpec& stage) {
  const TaskClass its_class = stage.settings.task_class;
  const bool has_volume = std::ranges::any_of(stage.settings.volumes, [](const VolumeMount& one) {
    return one.kind == VolumeKind::persistent;
  });
  return (its_class == TaskClass::batch || its_class == TaskClass::best_effort) && !has_volume;
}

Bookings::Bookings(std::vector<BookingRecord> all) : all_(std::move(all)) {
  const auto is_active = [](const BookingRecord& one) { return one.state == BookingState::active; };
  std::ranges::stable_partition(all_, is_active);
  for (const BookingRecord& booking : all_) {
    if (booking.state == BookingState::ended) continue;
    for (const std::string& id : booking.agents) {
      const AgentId agent(id);
      by_agent_[agent].push_back(&booking);
      // The tasks of frameworks have no known end, so a reservation that has not begun stops
      // offers, unless another one has the agent until then.
      offered_to_.emplace(agent, is_active(booking) ? booking.role : "");
    }
  }
}

const std::vector<const BookingRecord*>& Bookings::of(const AgentId& agent) const {
  static const std::vector<const BookingRecord*> none;
  const auto known = by_agent_.find(agent);
  return known == by_agent_.end() ? none : known->second;
}

const BookingRecord* Bookings::against(const AgentId& agent, const JobRecord& job,
                                       std::size_t number, WallTime now) const {
  if (empty()) return nullptr;
  const StageSpec& stage = job.spec.stages[number];
  for (const BookingRecord* booking : of(agent)) {
    if (rules::is_role_within(role_of(stage), booking->role)) continue;
    if (booking->state == BookingState::active || booking->from <= now) return booking;
    if (gives_way(stage)) continue;
    const auto end = latest_end(job, number, now);
    if (!end || *end > booking->from) return booking;
  }
  return nullptr;
}

const BookingRecord* Bookings::that_ends(const AgentId& agent, const std::string& role) const {
  for (const BookingRecord* booking : of(agent)) {
    const bool is_active = booking->state == BookingState::active;
    if (is_active && !rules::is_role_within(role, booking->role)) return booking;
  }
  return nullptr;
}

bool Bookings::is_own(const AgentId& agent, const std::string& role) const {
  return std::ranges::any_of(of(agent), [&](const BookingRecord* booking) {
    return booking->state == BookingState::active && rules::is_role_within(role, booking->role);
  });
}

}  // namespace cluster::jobs
