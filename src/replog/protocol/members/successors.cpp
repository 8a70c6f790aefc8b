#include "replog/protocol/members/successors.hpp"

#include <algorithm>

namespace cluster::replog {
namespace {

constexpr int handover_pause_timeouts_min = 8;
constexpr int handover_pause_timeouts_max = 128;

}  // namespace

void Successors::begin_term() {
  for (auto& [id, candidate] : candidates_) candidate.ready_since = time_never;
}

void Successors::on_response(Time now, NodeId from, bool can_lead) {
  Time& since = candidates_[from].ready_since;
  since = can_lead ? std::min(since, now) : time_never;
}

void Successors::on_lost(NodeId id) {
  const auto at = candidates_.find(id);
  if (at == candidates_.end()) return;
  at->second.ready_since = time_never;
  at->second.passed_over_in = 0;
}

void Successors::pass_over(const std::vector<NodeId>& others, std::uint64_t term) {
  for (NodeId id : others) candidates_[id].passed_over_in = term;
}

void Successors::on_priority_changed() {
  for (auto& [id, candidate] : candidates_) candidate = {.ready_since = candidate.ready_since};
}

void Successors::on_handover(Time now, NodeId to) {
  Candidate& candidate = candidates_[to];
  const Duration longest = timeout_ * handover_pause_timeouts_max;
  const bool is_repeated = candidate.paused_until > now - longest;
  candidate.pause =
      is_repeated ? std::min(candidate.pause * 2, longest) : timeout_ * handover_pause_timeouts_min;
  candidate.paused_until = now + candidate.pause;
}

Successors::Candidate Successors::of(NodeId id) const {
  const auto at = candidates_.find(id);
  return at == candidates_.end() ? Candidate{} : at->second;
}

}  // namespace cluster::replog
