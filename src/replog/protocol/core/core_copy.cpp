// Decides who is offered a copy of the state, and whom a member that is behind asks. The driver
// moves the bytes: see src/replog/copy and docs/PROTOCOL.md, "Copying a state".
#include <algorithm>
#include <set>
#include <variant>

#include "replog/protocol/core/core.hpp"

namespace cluster::replog {

// Returns false if the member needs a snapshot file instead.
bool Core::offer_copy(NodeId to, Position end_min, Effects& effects) {
  const bool was_removed = !configuration_.has(to) && to < configuration_.ids_end();
  if (!was_removed) {
    const bool has_file = snapshot_ && snapshot_->end >= end_min;
    if (!options_.has_durable_state || (has_file && is_state_behind_)) return false;
    if (is_state_lost()) return true;
  }
  effects.now.push_back(Send{to, CopyMessage{0, CopyOffered{end_min, configuration_}}});
  return true;
}

void Core::on(Time now, NodeId from, const CopyMessage& message, Effects& effects) {
  if (from == options_.self) return;
  const auto* offered = std::get_if<CopyOffered>(&message.body);
  if (offered == nullptr) return effects.now.push_back(HandleCopy{from, message});
  if (const Configuration& members = offered->configuration; !members.has(options_.self)) {
    if (members.since() <= configuration_.since() || is_removed()) return;
    become_follower(now, "it was removed", effects);
    return adopt(now, members, effects);
  }
  if (!needs_copy(offered->end)) return;
  if (!uses_snapshots()) return effects.now.push_back(Send{from, SnapshotFetch{}});
  if (role_ == Role::leader && !preparation_ && !is_state_lost()) return;
  if (offered->end > chosen_end_) teller_ = from;
  known_chosen_end_ = std::max(known_chosen_end_, offered->end);
  if (!may_fetch_from(now, from) || download_.is_progressing(now, options_.election_timeout))
    return;
  download_.abandon();
  become_follower(now, "entries that it lacks are not kept any more", effects);
  copy_sender_ = from;
  effects.now.push_back(HandleCopy{from, message});
}

bool Core::needs_copy(Position end) const {
  if (is_removed()) return false;
  return is_state_lost() ? end >= kept_from_ : end > chosen_end_ || damage().first_before(end);
}

// A sender that has failed must not get ahead of the next one with an offer.
bool Core::may_fetch_from(Time now, NodeId member) const {
  if (copy_sender_ || now < fetch_at_) return false;
  return member != failed_sender_ || member == source_ ||
         now >= fetch_at_ + options_.election_timeout;
}

void Core::on_copied(Time now, const SnapshotOffered& reached, Effects& effects) {
  if (reached.end >= kept_from_) ask_for_state_at_ = time_never;
  if (reached.end > chosen_end_) {
    begin_at(now, reached, effects);
    if (is_reconfigured_) follow_configuration(now, effects);
  } else if (damage().first_before(reached.end)) {
    on_base(reached.end, reached.term, effects);
  }
  finish(effects);
}

void Core::on_copy_ended(Time now) {
  prefer_source(now, copy_sender_);
  copy_sender_ = NodeId{};
  asked_ = {};
  learn_again_at_ = now;
}

void Core::on_transfer_failed(NodeId sender, Time retry_at) {
  failed_sender_ = sender;
  fetch_at_ = retry_at;
  pass_over(retry_at, sender);
}

// Returns the member to ask for entries: `usual`, unless that has been in vain.
NodeId Core::choose_source(Time now, NodeId usual) {
  const bool is_excused = is_disk_behind_ || now < fetch_at_ ||
                          download_.is_progressing(now, options_.election_timeout);
  if (asked_.from != chosen_end_) asked_ = {usual, chosen_end_, now};
  if (is_excused) asked_.since = now;
  if (now - asked_.since >= source_patience()) {
    pass_over(now, asked_.member);
    return source_;
  }
  if (usual != asked_.member) asked_ = {usual, chosen_end_, now};
  return usual;
}

void Core::pass_over(Time now, NodeId member) {
  // A member that is far behind may not have the leader in its configuration.
  std::set<NodeId> able{leader_, teller_};
  for (const Member& one : configuration_.all()) {
    if (one.role != MemberRole::witness && one.incarnation != 0) able.insert(one.id);
  }
  able.erase(NodeId{});
  able.erase(options_.self);
  const auto next = able.upper_bound(member);
  source_ = able.empty() ? member : next == able.end() ? *able.begin() : *next;
  if (!download_.is_whole()) download_.abandon();
  source_until_ = now + source_patience() + options_.election_timeout * 2;
  asked_ = {source_, chosen_end_, now};
}

// A sender that limits its rate may be silent for long.
Duration Core::source_patience() const {
  return options_.election_timeout * (download_.is_under_way() ? 50 : 2);
}

}  // namespace cluster::replog
