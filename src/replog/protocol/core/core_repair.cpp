// Handles entries that this member's disk held and cannot read any more. docs/PROTOCOL.md,
// "Damage", says why this is enough.
//
// If a position is known to be chosen, its entry is fetched from another member and written again.
// At any other position this member may have accepted an entry that it cannot report, so it answers
// no Prepare that covers the position.
#include <algorithm>
#include <utility>

#include "replog/protocol/core/core.hpp"

namespace cluster::replog {
namespace {

// Damaged ranges with at most this many sound entries between them are fetched together.
constexpr std::uint64_t repair_gap_max = 64;

}  // namespace

void Core::on_damage(Time now, Position at, Effects& effects) {
  // Truncated entries stay truncated, although memory may still hold them for readers.
  if (at < kept_from_) return;
  wake(now);
  repair_.on_found();
  // An entry in memory is sound, and is the one that this member accepted.
  if (const auto held = acceptor_.window().find(at)) {
    log_.error("entry damaged", "position", at, "remedy", "written again from memory");
    repair_.on_written_from_memory();
    effects.changes.push_back(PutEntry{*held});
    return finish(effects);
  }
  if (at >= chosen_end_ || damage().contains(at)) return;
  log_.error("entry damaged", "position", at, "remedy", "asked for from the other members");
  repair_.add(at);
  ask_for_repair(now, effects);
  finish(effects);
}

void Core::ask_for_repair(Time now, Effects& effects) {
  std::vector<NodeId> peers;
  for_each_peer([&](NodeId peer) { peers.push_back(peer); });
  // A leader that has removed itself may have the only sound copy, and no other leads without it.
  const NodeId last_leader = std::max(leader_ballot_, acceptor_.promised()).member;
  if (last_leader && last_leader != options_.self && !configuration_.has(last_leader)) {
    peers.push_back(last_leader);
  }
  NodeId to = repair_.next_peer(now, peers);
  if (!to) return;
  if (role_ == Role::leader && repair_.is_in_vain(peers.size())) {
    // The others hold the entry without knowing that it is chosen, and cannot learn that while this
    // member leads. Another leader will propose it again.
    give_lease_up(now, effects);
    hand_over(effects);
    stop_leading(now, "no member can give back what its disk lost", effects);
  }
  if (auto lost = damage().cluster_before(chosen_end_, repair_gap_max)) {
    effects.now.push_back(Send{to, Learn{lost->first, lost->end}});
  } else {
    // Another member may know that more entries are chosen.
    effects.now.push_back(Send{to, Learn{chosen_end_, {}}});
  }
}

// Writes entries again that this member knew to be chosen and has lost.
void Core::repair(const std::vector<LogEntry>& learned, Effects& effects) {
  if (!repair_.is_needed()) return;
  bool is_witness = acceptor_.is_witness();
  std::vector<PositionRange> repaired;
  // True while the last range can be extended without skipping a damaged entry.
  bool is_open = false;
  Position before;
  for (const LogEntry& entry : learned) {
    is_open = is_open && entry.position == before.next();
    before = entry.position;
    if (entry.position >= chosen_end_ || !damage().contains(entry.position)) continue;
    if (entry.value.is_payload_omitted && !is_witness) {
      is_open = false;
      continue;
    }
    acceptor_.restore(entry, effects);
    if (entry.value.kind == Kind::truncate) note_truncate(entry);
    if (!std::exchange(is_open, true)) repaired.push_back({entry.position, {}});
    repaired.back().end = entry.position.next();
  }
  for (const PositionRange& range : repaired) effects.then.push_back(Repaired{range});
}

void Core::on_repaired(Time now, PositionRange range, Effects& effects) {
  if (!repair_.on_repaired(range)) return;
  if (damage().first_before(chosen_end_)) ask_for_repair(now, effects);
  finish(effects);
}

// Handles an offer that answers a request for damaged entries: the other member does not keep them
// any more. This member need not keep them either. With a state machine, a snapshot must cover them
// first.
void Core::consider_for_damage(Time now, NodeId from, const SnapshotOffered& offered,
                               Effects& effects) {
  if (!damage().first_before(offered.end)) return;
  if (!uses_snapshots()) return on_base(offered.end, offered.term, effects);
  if (snapshot_ && damage().first_in(kept_from_, snapshot_->end) < snapshot_->end) {
    return begin_after_damage(SnapshotOffered(*snapshot_), effects);
  }
  if (role_ != Role::leader) consider(now, from, offered, effects);
}

// Truncates the log to a durable snapshot that covers the damage, but not all chosen entries.
void Core::begin_after_damage(const SnapshotOffered& snapshot, Effects& effects) {
  restore_state(snapshot, effects);
  on_base(snapshot.end, snapshot.term, effects);
}

// Returns the end of the chosen entries that can all be read here. To the others, a member that
// lost an entry lacks it, and must have it again before the members that hold it may leave.
Position Core::held_end() const {
  auto lost = damage().first_before(chosen_end_);
  return lost ? lost->first : chosen_end_;
}

}  // namespace cluster::replog
