// Rules for a stalled state, and for the entries that absent members need. None of them affects
// what is chosen. See docs/PROTOCOL.md, "A state that is slow or stalls" and "Forgetting".
#include <algorithm>
#include <chrono>
#include <cstdint>
#include <limits>

#include "replog/protocol/core/core.hpp"

namespace cluster::replog {

void Core::on_state_pace(Time now, StatePace pace) {
  const bool was_stalled = state_pace_.stalled_for != Duration::zero();
  state_pace_ = pace;
  if (pace.stalled_for == Duration::zero()) {
    if (was_stalled) yield_at_ = time_never;
  } else if (role_ == Role::leader) {
    wake(now);
    if (yield_at_ == time_never) yield_at_ = now;
  }
}

std::uint32_t Core::stalled_ms() const {
  const auto stalled = std::chrono::ceil<std::chrono::milliseconds>(state_pace_.stalled_for);
  return static_cast<std::uint32_t>(
      std::min<std::int64_t>(stalled.count(), std::numeric_limits<std::uint32_t>::max()));
}

// Without this rule the leadership would circle while commands are slow at all members.
bool Core::is_as_slow_as(const CampaignNow& request) const {
  return request.stalled_ms != 0 &&
         state_pace_.longest_pause * 2 > std::chrono::milliseconds(request.stalled_ms);
}

Position Core::needed_from(Time now) const {
  if (role_ != Role::leader) return needed_from_;
  Position first = chosen_end_;
  for (const Member& member : configuration_.all()) {
    const bool has_state = member.role != MemberRole::witness && member.incarnation != 0;
    if (member.id == options_.self || !has_state) continue;
    const Position reported = pipeline_->chosen_end_of(member.id);
    const bool is_heard = pipeline_->heard_at(member.id) > now - options_.election_timeout ||
                          (is_resting() && quiescence_.has_rested(member.id));
    const bool needs_copy = (reported ? reported : needed_from_) < kept_from_;
    if (needs_copy && !is_heard) continue;
    // A member stores its chosen end only with its next write, so a crash takes it one step back.
    const Position previous = pipeline_->previous_end_of(member.id);
    first =
        std::min(first, previous ? previous : std::min(needed_from_, reported ? reported : no_end));
  }
  return first;
}

}  // namespace cluster::replog
