// Handles truncation. Entries before `kept_from` are chosen and not kept. This member does not
// answer for them; a member that asks for them is offered a snapshot or a later beginning instead.
// See docs/PROTOCOL.md, "Forgetting".
#include <algorithm>

#include "replog/protocol/core/core.hpp"

namespace cluster::replog {

// The driver looks up `term`, because memory may not hold the entries before `first` any more.
void Core::on_base(Position first, std::uint64_t term, Effects& effects) {
  first = std::min(first, chosen_end_);
  if (first <= kept_from_) return;
  kept_from_ = first;
  kept_term_ = term;
  log_.info("forgets", "before", first);
  repair_.forget(first);
  effects.changes.push_back(TruncatePrefix{first, term});
  // The application has given up its state, and the entries that only the state had.
  if (!options_.has_state_machine && record_.has_state()) {
    record_.state = StateHome::none;
    store_members(effects);
  }
  effects.now.push_back(LogBegins{first});
  let_go(first, effects);
  finish(effects);
}

// Notes a chosen `truncate` entry. It never reaches beyond its own position, because everything
// before that is chosen.
void Core::note_truncate(const LogEntry& entry) {
  if (options_.has_state_machine) return;
  Position to = std::min(decode_position(entry.value.data.view()), entry.position);
  if (to > kept_from_ && to > forget_before_) forget_before_ = to;
}

// Offers a later beginning to a member that lacks entries which are not kept here.
void Core::offer(NodeId to, Effects& effects) {
  if (to == options_.self) return;
  if (options_.has_durable_state) {
    // A witness needs only the position, so no snapshot is written for it.
    if (!uses_snapshots() || !configuration_.is_witness(to))
      return offer_snapshot(to, kept_from_, effects);
  } else if (options_.has_state_machine) {
    if (offer_copy(to, kept_from_, effects)) return;
    if (snapshot_ && uses_snapshots()) effects.now.push_back(Send{to, *snapshot_});
    if (!snapshot_) offer_snapshot(to, kept_from_, effects);  // Its file was lost or damaged.
    return;
  }
  offer_position(to, effects);
}

void Core::offer_position(NodeId to, Effects& effects) {
  SnapshotOffered offered{.end = kept_from_, .term = kept_term_, .configuration = configuration_};
  // An offer contains the members as of its end. If those are not known any more, because the last
  // change came later, the offer ends after that change.
  if (configuration_.since() >= offered.end) {
    offered.end = configuration_.since().next();
    if (offered.end > chosen_end_) return;
    Position end = offered.end;
    effects.now.push_back(SendStored{to, std::move(offered), kept_from_, end});
  } else {
    effects.now.push_back(Send{to, std::move(offered)});
  }
}

void Core::on(Time now, NodeId from, const SnapshotOffered& offered, Effects& effects) {
  if (from == options_.self) return;
  if (is_state_lost() && offered.end >= kept_from_) return consider(now, from, offered, effects);
  if (offered.end <= chosen_end_) return consider_for_damage(now, from, offered, effects);
  // A leader has everything that was chosen before its term, or learns it from a newer leader. But
  // one that asks new members for promises is like a candidate: they may be far ahead of it.
  if (role_ == Role::leader && !preparation_) return;
  known_chosen_end_ = std::max(known_chosen_end_, offered.end);
  teller_ = from;
  if (uses_snapshots()) return consider(now, from, offered, effects);
  begin_at(now, offered, effects);
}

// Skips to `offered.end`: everything before it is chosen and is not learned entry by entry.
void Core::begin_at(Time now, const SnapshotOffered& offered, Effects& effects) {
  become_follower(now, "entries that it lacks are not kept any more", effects);
  log_.info("begins at", "position", offered.end, "instead of", chosen_end_);
  // A newcomer knows the members as of its joining, which may be later.
  if (offered.configuration.since() > configuration_.since()) {
    adopt(now, offered.configuration, effects);
  }
  // Only the other members have the state that replaces these entries.
  if (offered.id != 0 && record_.state == StateHome::none) {
    record_.state = StateHome::elsewhere;
    store_members(effects);
  }
  counters_.chosen += distance(chosen_end_, offered.end);
  kept_from_ = chosen_end_ = offered.end;
  kept_term_ = offered.term;
  settled_term_ = std::max(settled_term_, offered.term);
  settled_bytes_ = 0;
  recorded_chosen_end_ = released_ = chosen_end_;
  known_chosen_end_ = std::max(known_chosen_end_, chosen_end_);
  acceptor_.begin_at(kept_from_);
  repair_.forget(kept_from_);
  effects.changes.push_back(TruncatePrefix{kept_from_, kept_term_});
  effects.changes.push_back(SetChosenEnd{chosen_end_, settled_term_});
  effects.now.push_back(LogBegins{kept_from_});
  effects.now.push_back(Chosen{chosen_end_});
  reach_reads(effects);
  // Entries that this member accepted from there on may be chosen by now.
  learn_again_at_ = now;
  if (known_chosen_end_ > chosen_end_) ask_to_learn(now, effects);
}

}  // namespace cluster::replog
