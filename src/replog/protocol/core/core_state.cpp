// Rules for a member whose state is far behind its log, or has lost its connection to it. None of
// them affects what is chosen. See docs/PROTOCOL.md, "State on disk".
#include <algorithm>

#include "replog/protocol/core/core.hpp"

namespace cluster::replog {
namespace {

// Election timeouts for which a member whose state is behind lets the others go first.
constexpr int deferred_timeouts = 4;
// Requests to one member before the next is asked. Each member that is asked writes a snapshot.
constexpr std::uint64_t state_requests_per_member = 16;

}  // namespace

void Core::ask_for_state(Time now, Effects& effects) {
  ask_for_state_at_ = now + options_.heartbeat_interval * 4;
  if (copy_sender_ || now < fetch_at_) return;
  if (is_removed() || download_.is_progressing(now, options_.election_timeout)) return;
  std::vector<NodeId> peers;
  for_each_peer([&](NodeId peer) {
    if (!configuration_.is_witness(peer)) peers.push_back(peer);
  });
  if (peers.empty()) return;
  // The leader comes first, because it is known to be up.
  std::rotate(peers.begin(), std::find(peers.begin(), peers.end(), leader_), peers.end());
  NodeId to = peers[state_requests_++ / state_requests_per_member % peers.size()];
  if (source_ && now < source_until_) to = source_;
  effects.now.push_back(Send{to, SnapshotFetch{.id = 0, .offset = kept_from_.value()}});
}

void Core::restore_state(const SnapshotOffered& snapshot, Effects& effects) {
  ask_for_state_at_ = time_never;
  effects.now.push_back(RestoreState{snapshot});
}

// It still stands in the end, because the others may be unable to.
bool Core::defers_election(Time now) {
  const bool defers = is_state_behind_ && !is_only_voter();
  yield_at_ = defers ? now : time_never;
  return defers && now - heard_leader_at_ < options_.election_timeout * deferred_timeouts;
}

// Invites a voter to take over. One whose state is behind too declines, and this member leads on.
void Core::yield_leadership(Time now, Effects& effects) {
  yield_at_ = is_state_behind_ ? now + options_.election_timeout : time_never;
  if (!is_state_behind_ || is_changing()) return;
  std::vector<NodeId> able;
  for_each_peer([&](NodeId peer) {
    if (pipeline_->heard_at(peer) <= now - options_.election_timeout) return;
    const bool may_lead = priority_of(peer) > 0;
    if (may_lead && lead_at_ && pipeline_->chosen_end_of(peer) > lead_at_) able.push_back(peer);
  });
  if (able.empty()) return;
  effects.now.push_back(
      Send{able[random_.below(able.size())], CampaignNow{ballot_, true, stalled_ms()}});
}

// A learner is promoted on this report, so it reports nothing until its state can serve. A voter
// without a state must not count as a copy of it.
Position Core::reported_end() const {
  if (is_state_lost() && uses_snapshots()) return Position(1);
  return is_state_behind_ && !configuration_.has_voter(options_.self) ? Position(1) : held_end();
}

// Only the sender of a snapshot keeps the entries after it. A leader that was elected during the
// transfer would have to write another snapshot.
void Core::prefer_source(Time now, NodeId member) {
  if (!options_.has_durable_state && member != source_) return;
  source_ = member;
  source_until_ = now + options_.election_timeout * 2;
}

// Entries after a gap stay in memory until the gap is closed, which may take a long transfer.
// Beyond a limit they are dropped, and learned afterwards.
bool Core::has_room_for(const Accept& accept) const {
  const bool is_after_gap = lacks_entries() && accept.chosen_end > chosen_end_;
  return !is_after_gap ||
         acceptor_.window().bytes() <= options_.window_bytes + options_.backlog_bytes_max;
}

}  // namespace cluster::replog
