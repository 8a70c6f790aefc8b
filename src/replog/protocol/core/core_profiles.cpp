// Acts on the members' profiles: moves the leadership by priority, and records new addresses. None
// of this affects what is chosen. See docs/PROTOCOL.md, "Profiles".
#include <algorithm>
#include <utility>

#include "replog/protocol/core/core.hpp"
#include "replog/protocol/members/member_addresses.hpp"

namespace cluster::replog {
namespace {

// A leader whose priority becomes 0 looks for a successor for this many election timeouts.
constexpr int resignation_timeouts = 3;

}  // namespace

// Returns 0 for all members that never lead.
bool Core::knows_runs(NodeId id) const {
  const Member* member = configuration_.find(id);
  const MemberProfile* profile = member != nullptr ? profiles_.find(*member) : nullptr;
  return profile != nullptr && profile->version >= log_protocol_version_of_runs;
}

std::uint32_t Core::priority_of(NodeId id) const {
  const Member* member = configuration_.find(id);
  if (member == nullptr || member->role != MemberRole::voter) return 0;
  const MemberProfile* profile = profiles_.find(*member);
  return profile != nullptr ? profile->priority : 1;
}

void Core::on_priority(Time now, std::uint32_t wanted, Effects& effects) {
  if (wanted == priority()) return;
  log_.info("changes its priority", "to", wanted);
  profiles_.set_own_priority(wanted);
  successors_.on_priority_changed();
  resign_at_ = wanted == 0 ? now + options_.election_timeout * resignation_timeouts : time_never;
  // Any request wakes the leader, whose next heartbeat fetches the profile.
  if (is_resting() && other_leader()) effects.now.push_back(Send{leader_, Learn{chosen_end_}});
  wake(now);
  if (wanted == 0 && (role_ == Role::candidate || role_ == Role::pre_candidate)) {
    become_follower(now, "its priority is 0", effects);
  }
  finish(effects);
}

void Core::name_leader(std::uint64_t term) {
  pin_term(term);
  successors_.pass_over(configuration_.voters(), term);
}

bool Core::can_lead() const {
  return is_ready_ && !is_state_behind_ && !is_disk_stalled_ && can_stand() && !was_state_slow();
}

void Core::take_profile(Time now, NodeId from, const HeartbeatResponse& response) {
  const Member* member = configuration_.find(from);
  const bool may_change =
      !response.profiles.empty() && member != nullptr && profiles_.find(*member) != nullptr;
  const std::uint32_t before = may_change ? priority_of(from) : 0;
  if (!profiles_.on_response(from, response)) return;
  if (may_change && priority_of(from) != before) successors_.on_priority_changed();
  successors_.on_response(now, from, response.can_lead);
  if (is_resting() && (!response.profiles.empty() || !profiles_.is_spread_to(from))) wake(now);
}

// Called by the leader at each check of the quorum. It may step down here.
void Core::follow_profiles(Time now, Effects& effects) {
  profiles_.keep_only(configuration_);
  for_each_peer([&](NodeId peer) {
    if (pipeline_->heard_at(peer) <= now - options_.election_timeout) successors_.on_lost(peer);
  });
  if (!lead_at_ || is_changing()) return;
  if (now >= resign_at_) return stop_leading(now, "its priority is 0", effects);
  if (auto moved = with_announced_addresses(configuration_, profiles_.announced_addresses())) {
    if (propose_members(*moved, Origin{}, effects)) log_.info("records the members' new addresses");
    return;
  }
  NodeId best;
  for_each_peer([&](NodeId peer) {
    const bool may =
        is_preferred(peer) && successors_.is_ready(peer) && !successors_.is_paused(now, peer);
    if (may && priority_of(peer) > priority_of(best)) best = peer;
  });
  if (!best || (priority() > 0 && !successors_.is_steady(now, best))) return;
  successors_.on_handover(now, best);
  move_leadership(now, best, "its priority is higher", effects);
}

bool Core::is_preferred(NodeId peer) const {
  return priority_of(peer) > priority() && !successors_.is_passed_over(peer, term_of(ballot_));
}

// Returns whom a leader that must leave asks to take over; `usual` unless priorities differ.
NodeId Core::successor_instead_of(NodeId usual) const {
  for_each_peer([&](NodeId peer) {
    if (successors_.is_ready(peer) && priority_of(peer) > priority_of(usual)) usual = peer;
  });
  return usual;
}

// Gives voters of a higher priority one head start after each leader, which mostly saves a
// handover.
bool Core::lets_others_go_first(Time now) {
  const bool is_outranked = std::ranges::any_of(configuration_.voters(), [&](NodeId voter) {
    return voter != leader_ballot_.member && priority_of(voter) > priority();
  });
  if (!is_outranked || std::exchange(waited_after_, leader_ballot_) == leader_ballot_) return false;
  election_at_ = now + options_.heartbeat_interval * 2;
  return true;
}

// This voter cannot spread its entries by leading. Others may need them before they can be elected,
// above all a change of the members.
void Core::offer_entries(Effects& effects) {
  if (!configuration_.has_voter(options_.self) || acceptor_.is_witness()) return;
  for_each_peer([&](NodeId peer) {
    effects.now.push_back(Send{peer, LearnResponse{.entries = {}, .chosen_end = chosen_end_}});
  });
}

bool Core::has_possible_leader(const Configuration& members) const {
  return std::ranges::any_of(members.all(), [&](const Member& member) {
    const MemberProfile* profile = profiles_.find(member);
    return member.role == MemberRole::voter && (profile == nullptr || profile->priority > 0);
  });
}

}  // namespace cluster::replog
