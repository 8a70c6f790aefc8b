#include "replog/hosting/leader_balancer.hpp"

#include <algorithm>
#include <utility>
#include <vector>

namespace cluster::replog {
namespace {

constexpr std::size_t offered_logs_max = 256;
constexpr std::uint32_t moves_per_round_max = 64;
// A handover that fails pauses the log's appends, so it must not be repeated soon.
constexpr int rounds_between_moves = 16;

std::uint32_t moves_between(std::uint32_t giver, std::uint32_t taker) {
  return giver > taker ? std::min((giver - taker) / 2, moves_per_round_max) : 0;
}

}  // namespace

void LeaderBalancer::on_time(Time now) {
  if (now < round_at_ || now < settled_at_) return;
  round_at_ = now + round_;
  count_leaders();
  std::vector<std::pair<Time, NodeId>> takers;
  for (const auto& [id, peer] : peers_) {
    if (moves_between(leaders_, peer.leaders) > 0) takers.emplace_back(peer.offered_at, id);
  }
  if (takers.empty()) return;
  const NodeId next = std::min_element(takers.begin(), takers.end())->second;
  offer(now, next, peers_.at(next));
}

void LeaderBalancer::on_beat(Time now, NodeId from, const HostBeat& beat) {
  if (!beat.balances) return on_lost(from);
  PeerLoad& peer = peers_[from];
  peer.leaders = beat.leaders;
  if (!beat.accepted.empty()) yield(now, from, beat);
  if (!beat.offered.empty() && now >= settled_at_) accept(now, beat, peer);
}

HostBeat LeaderBalancer::take_beat(NodeId to) {
  auto peer = peers_.find(to);
  HostBeat beat = peer == peers_.end() ? HostBeat{} : std::exchange(peer->second.next_beat, {});
  beat.balances = true;
  beat.leaders = leaders_;
  return beat;
}

void LeaderBalancer::count_leaders() {
  leaders_ = 0;
  for (const auto& [id, log] : logs_) leaders_ += log.replica->leads() ? 1 : 0;
}

void LeaderBalancer::offer(Time now, NodeId to, PeerLoad& peer) {
  peer.offered_at = now;
  std::vector<LogId>& offered = peer.next_beat.offered;
  auto at = logs_.upper_bound(peer.offered_last);
  for (std::size_t seen = 0; seen < logs_.size() && offered.size() < offered_logs_max; ++seen) {
    if (at == logs_.end()) at = logs_.begin();
    const auto& [id, log] = *at++;
    if (now >= log.movable_at && log.replica->can_yield_to(to)) offered.push_back(id);
    peer.offered_last = id;
  }
}

void LeaderBalancer::accept(Time now, const HostBeat& beat, PeerLoad& peer) {
  count_leaders();
  std::vector<LogId>& accepted = peer.next_beat.accepted;
  for (LogId id : beat.offered) {
    if (accepted.size() >= moves_between(beat.leaders, leaders_)) break;
    auto log = logs_.find(id);
    if (log != logs_.end() && log->second.replica->is_ready_to_lead()) accepted.push_back(id);
  }
  if (!accepted.empty()) settled_at_ = now + round_;
}

// Checks everything again, because the acceptance may be late.
void LeaderBalancer::yield(Time now, NodeId to, const HostBeat& beat) {
  count_leaders();
  std::uint32_t left = moves_between(leaders_, beat.leaders);
  for (LogId id : beat.accepted) {
    auto at = logs_.find(id);
    if (left == 0 || at == logs_.end()) continue;
    Balanced& log = at->second;
    if (now < log.movable_at || !log.replica->can_yield_to(to)) continue;
    left -= 1;
    log.movable_at = now + rounds_between_moves * round_;
    settled_at_ = now + round_;
    log.replica->yield_to(to);
  }
}

}  // namespace cluster::replog
