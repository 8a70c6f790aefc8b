#include "replog/driver/proposal_times.hpp"

#include <algorithm>
#include <chrono>

#include "replog/protocol/session_entry.hpp"

namespace cluster::replog {

ProposalTimes::ProposalTimes(CoreRunner& runner) : runner_(runner) {
  runner_.core().stamp_proposals_with([this](Bytes& proposal) {
    // A leader that stepped down may have left its time in the proposal.
    set_entry_time(proposal, runner_.options().entry_times ? entry_time_ms() : 0);
  });
}

void ProposalTimes::on_envelope(const Envelope& envelope) {
  if (envelope.wall_ms == 0 || envelope.wall_ms > session_number_max) return;
  clock_.on_reading(envelope.from, WallTime(WallTime::duration(envelope.wall_ms)),
                    runner_.host().now());
}

std::uint64_t ProposalTimes::entry_time_ms() {
  const Time now = runner_.host().now();
  const WallTime own = runner_.host().wall_now();
  const WallTime time =
      clock_.time(runner_.core().configuration(), runner_.identity().member, own, now);
  if (std::chrono::abs(own - time) > std::chrono::seconds(10) && now >= warn_again_at_) {
    warn_again_at_ = now + std::chrono::minutes(10);
    runner_.log().warning("the members' clocks differ; entries get the time of the majority",
                          "ahead_ms", (own - time).count());
  }
  return static_cast<std::uint64_t>(
      std::clamp<std::int64_t>(time.time_since_epoch().count(), 1, session_number_max));
}

}  // namespace cluster::replog
