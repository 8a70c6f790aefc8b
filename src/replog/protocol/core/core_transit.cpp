// Rules for messages that take longer than the election timeout to arrive. They only move timers,
// so none of them affects what is chosen. See docs/PROTOCOL.md, "Narrow links".
#include <algorithm>

#include "replog/protocol/core/core.hpp"

namespace cluster::replog {
namespace {

// The bytes of a member that no longer leads, such as a copy of the state, must not prevent
// elections for good. So they count for this many election timeouts after its last whole message.
constexpr int slow_timeouts_max = 50;

}  // namespace

void Core::on_slow_message(Time now, NodeId member, Effects& effects) {
  if (formation_ || is_resting() || member == options_.self) return;
  if (member == asked_.member) asked_.since = now;
  if (member == source_ && now < source_until_) prefer_source(now, member);
  download_.on_slow_message(now, member);
  const Ballot followed = lowest_followed();
  if (role_ == Role::leader) {
    pipeline_->excuse({member}, now);
  } else if (role_ == Role::candidate) {
    if (preparation_ && is_peer(member) && !preparation_->is_whole(member)) hold_election(now);
  } else if (member == followed.member &&
             now < addressed_at_ + options_.election_timeout * slow_timeouts_max) {
    wait_for_leader(now, followed, effects);
  }
  finish(effects);
}

// A rival would need the same bytes, and they would wait behind those that are in transit.
void Core::on_slow_promise(Time now) {
  if (!leader_ && role_ != Role::candidate) hold_election(now);
}

void Core::hold_election(Time now) {
  held_until_ = now + options_.election_timeout;
  const Time planned = election_at_;
  postpone_election(now);
  election_at_ = std::max(election_at_, planned);
}

// The leader gets no response while its heartbeats wait, so it is sent one that answers none of
// them. Heartbeats are numbered from 1, so this one confirms no read and grants no lease.
void Core::wait_for_leader(Time now, Ballot ballot, Effects& effects) {
  hold_election(now);
  if (leader_ == ballot.member) {
    heard_leader_at_ = now;
    backoff_.expect_heartbeat(now + options_.heartbeat_interval);
  }
  if (!configuration_.has_voter(options_.self)) return;
  effects.now.push_back(Send{ballot.member, HeartbeatResponse{.ballot = ballot,
                                                              .granted = true,
                                                              .promised = ballot,
                                                              .sequence = 0,
                                                              .chosen_end = reported_end(),
                                                              .profiles_digest = profiles_.digest(),
                                                              .can_lead = can_lead()}});
}

}  // namespace cluster::replog
