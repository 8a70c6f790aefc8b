// Transfers snapshots between members. A member that lacks entries which are not kept any more is
// offered a snapshot, fetches it from one member, and uses it instead of the entries.
#include <algorithm>

#include "replog/protocol/core/core.hpp"

namespace cluster::replog {

void Core::on_snapshot(SnapshotOffered made, Effects& effects) {
  // A snapshot that reaches as far replaces the old one, which may be damaged or gone.
  if (!snapshot_ || made.end >= snapshot_->end) snapshot_ = std::move(made);
  finish(effects);
}

void Core::forget_snapshot(std::uint64_t id) {
  if (snapshot_ && snapshot_->id == id) snapshot_.reset();
}

// A snapshot is useless without the entries after it.
void Core::offer_snapshot(NodeId to, Position end_min, Effects& effects) {
  if (to == options_.self || !uses_snapshots()) return;
  end_min = std::max(end_min, kept_from_);
  if (offer_copy(to, end_min, effects)) return;
  if (snapshot_ && snapshot_->end >= end_min) return effects.now.push_back(Send{to, *snapshot_});
  effects.now.push_back(MakeSnapshot{end_min});
}

// Decides whether to fetch an offered snapshot. Only for logs with a state machine.
void Core::consider(Time now, NodeId from, const SnapshotOffered& offered, Effects& effects) {
  if (offered.id == 0 && offered.configuration.is_witness(options_.self)) {
    // This member has yet to learn that it became a witness, and keeps its state until then.
    return effects.now.push_back(Send{from, SnapshotFetch{.id = 0, .offset = offered.end.value()}});
  }
  if (offered.id == 0) {
    log_.error("offered no snapshot, which a state machine needs", "by", from);
    return;
  }
  if (!may_fetch_from(now, from)) return;
  if (!download_.may_begin(now, from, options_.election_timeout)) return;
  become_follower(now, "entries that it lacks are not kept any more", effects);
  log_.info("fetches a snapshot", "from", from, "end", offered.end, "bytes", offered.size);
  prefer_source(now, from);
  download_.begin(now, from, offered, effects);
}

void Core::on(Time now, NodeId from, const SnapshotChunk& chunk, Effects& effects) {
  if (from == source_ && !chunk.data.empty()) prefer_source(now, from);
  if (download_.on(now, from, chunk, effects)) return;
  log_.info("a snapshot is gone before it was whole", "from", from);
  if (++asked_.gone_snapshots > 2) on_transfer_failed(from, now);
  learn_again_at_ = now;
  ask_to_learn(now, effects);
}

void Core::on_snapshot_written(Time now, std::uint64_t id, Effects& effects) {
  download_.on_written(now, id, effects);
  finish(effects);
}

// Called when a fetched snapshot is durable, or turned out to be damaged.
void Core::on_installed(Time now, const SnapshotOffered& offered, bool is_sound, Effects& effects) {
  if (formation_) {
    // The process died when the snapshot was durable and the members were not. Those that the
    // snapshot names may be from before this member was added, so it asks for the present ones.
    early_snapshot_ = offered;
    return finish(effects);
  }
  download_.end(offered.id);
  if (!is_sound) {
    learn_again_at_ = now;
    if (known_chosen_end_ > chosen_end_) ask_to_learn(now, effects);
  } else {
    if (source_) prefer_source(now, source_);
    if (!snapshot_ || offered.end > snapshot_->end) snapshot_ = offered;
    // Comes before `begin_at`, so that nothing is applied in between.
    if (offered.end > chosen_end_) {
      if (role_ == Role::leader) stop_leading(now, "a later snapshot is here", effects);
      restore_state(offered, effects);
      begin_at(now, offered, effects);
      if (is_reconfigured_) follow_configuration(now, effects);
    } else if (damage().first_before(offered.end)) {
      begin_after_damage(offered, effects);
    } else if (is_state_lost() && offered.end >= kept_from_) {
      restore_state(offered, effects);
    }
  }
  finish(effects);
}

void Core::on(Time now, NodeId from, const SnapshotFetch& request, Effects& effects) {
  if (request == SnapshotFetch{}) return offer_position(from, effects);
  if (request.id == 0) return offer_snapshot(from, Position(request.offset), effects);
  if (from == options_.self || !catch_up_queue_.admit(now, from, request)) return;
  catch_up_queue_.charge(options_.snapshot_chunk_bytes);
  effects.now.push_back(
      SendSnapshot{from, request.id, request.offset, options_.snapshot_chunk_bytes});
}

void Core::serve_waiting(Time now, Effects& effects) {
  for (const auto& [from, waiting] : catch_up_queue_.take_waiting()) {
    std::visit([&, from = from](const auto& request) { on(now, from, request, effects); }, waiting);
  }
}

}  // namespace cluster::replog
