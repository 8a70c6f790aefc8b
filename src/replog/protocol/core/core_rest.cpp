// Quiescence: an idle log sends nothing. Its members' hosts monitor each other, and a member that
// loses the leader's host wakes. Safety does not depend on this: a resting leader answers reads and
// gets entries chosen by the same rounds as usual. See docs/PROTOCOL.md, "Resting".
#include <algorithm>

#include "replog/protocol/core/core.hpp"

namespace cluster::replog {

void Core::on_reached(Time now, NodeId member, Effects& effects) {
  if (formation_) formation_->on_reached(member, effects);
  // A member that was away may have missed anything.
  const bool is_back = quiescence_.on_reached(member);
  if (is_back && role_ == Role::leader) wake(now);
  // It may have lost its disk, and founds the log again unless somebody writes to it soon.
  const Member* known = configuration_.find(member);
  const bool has_joined = known != nullptr && known->incarnation != 0;
  if (is_back && has_joined && (!leader_ || leader_ == member) && !is_removed()) {
    effects.now.push_back(Send{member, Resting{}});
  }
  finish(effects);
}

// Returns whether a message wakes a resting log. Messages about the rest itself and about comparing
// stores do not.
bool Core::disturbs(const Message& message) {
  return !std::holds_alternative<Heartbeat>(message) &&
         !std::holds_alternative<HeartbeatResponse>(message) &&
         !std::holds_alternative<Resting>(message) &&
         !std::holds_alternative<RangeChecksum>(message) &&
         !std::holds_alternative<RangeChecksumResponse>(message);
}

// Leases are not affected, because they expire by the clock.
void Core::wake(Time now) {
  const std::optional<std::set<NodeId>> rested = quiescence_.wake();
  if (!rested) return;
  if (role_ == Role::leader) {
    pipeline_->excuse(*rested, now);
    check_at_ = now + options_.heartbeat_interval;
    heartbeat_at_ = now;
  } else {
    heard_leader_at_ = now;
    backoff_.expect_heartbeat(time_never);
    postpone_election(now);
  }
}

bool Core::has_nothing_to_do() const {
  return local_appends_.is_idle() && local_commands_.is_idle() && own_reads_.is_idle() &&
         !is_fetching_snapshot() && !repair_.is_needed() && !is_disk_stalled_ && !is_disk_behind_ &&
         known_chosen_end_ == chosen_end_ && acceptor_.end() <= chosen_end_ && !is_removed() &&
         !is_state_behind_ && !was_state_slow();
}

// Returns whether everything is chosen, announced, and held by all members in reach, and whether
// those are a quorum.
bool Core::may_rest() const {
  bool is_still = role_ == Role::leader && lead_at_ && has_nothing_to_do() && !preparation_ &&
                  !is_changing() && !chosen_change_ && leader_reads_.is_idle() &&
                  told_end_ == chosen_end_ && pipeline_->flight_entries() == 0 &&
                  pipeline_->queued_entries() == 0;
  if (!is_still || priority() == 0) return false;
  std::size_t voters = configuration_.has_voter(options_.self) ? 1 : 0;
  for (NodeId member : configuration_.ids()) {
    if (member == options_.self || !quiescence_.is_in_reach(member)) continue;
    if (pipeline_->chosen_end_of(member) != chosen_end_) return false;
    if (!profiles_.is_spread_to(member) || is_preferred(member)) return false;
    voters += configuration_.has_voter(member) ? 1 : 0;
  }
  return voters >= configuration_.quorum();
}

// Called by the leader at each check of the quorum.
void Core::consider_rest(Time now) {
  quiescence_.on_check(now, may_rest(), chosen_end_, sequence_ + 1);
  if (quiescence_.is_proposed()) rest_if_all_do();
}

void Core::rest_if_all_do() {
  bool all_rest = may_rest();
  for_each_peer([&](NodeId peer) { all_rest = all_rest && quiescence_.is_accounted_for(peer); });
  if (!all_rest) return;
  quiescence_.rest(time_never);
  heartbeat_at_ = check_at_ = tell_at_ = time_never;
  log_.debug("rests", "ballot", ballot_, "end", chosen_end_);
}

// Returns whether this follower rests from now on. It does so only while its host hears the
// leader's host: it then notices soon when that host is lost.
bool Core::rests_with(Time now, NodeId leader, const Heartbeat& beat) {
  bool is_latest = quiescence_.is_latest(beat.sequence);
  bool may = beat.may_rest && is_latest && beat.lead_at && role_ == Role::follower &&
             beat.chosen_end == chosen_end_ && quiescence_.is_in_reach(leader) &&
             has_nothing_to_do() && profiles_.agrees_with(beat.profiles_digest);
  if (!may) {
    if (is_latest) wake(now);
    return false;
  }
  auto probe = static_cast<std::uint64_t>(options_.rest_probe.count());
  quiescence_.rest(now + Duration(random_.between(probe, 2 * probe)));
  return true;
}

// Asks the leader now and then whether it still leads. The leader's log may be closed while its
// host goes on, and the message that says so may be lost. A member that gets no answer stands for
// election after an election timeout, as after any silence.
void Core::probe(Time now, Effects& effects) {
  Ballot ballot = leader_ballot_;
  NodeId leader = leader_;
  wake(now);
  if (leader && leader != options_.self) effects.now.push_back(Send{leader, Resting{ballot}});
}

void Core::on(Time, NodeId from, const Resting& request, Effects& effects) {
  if (!is_resting() || role_ != Role::leader || request.ballot != ballot_) return;
  effects.now.push_back(Send{from, Heartbeat{.ballot = ballot_,
                                             .chosen_end = chosen_end_,
                                             .lead_at = lead_at_,
                                             .sequence = sequence_,
                                             .wants_lease = wants_lease_,
                                             .may_rest = true,
                                             .profiles_digest = profiles_.digest()}});
}

}  // namespace cluster::replog
