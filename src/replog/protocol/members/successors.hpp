// Tracks, for a leader, which voters could take over and when they may be asked to. Pure. See
// docs/PROTOCOL.md, "Priorities".
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "cluster/types.hpp"

namespace cluster::replog {

class Successors {
 public:
  explicit Successors(Duration election_timeout) : timeout_(election_timeout) {}

  void begin_term();
  void on_response(Time now, NodeId, bool can_lead);
  void on_lost(NodeId);
  // A caller has preferred this leader to `others`, which counts for each of them until it is lost.
  void pass_over(const std::vector<NodeId>& others, std::uint64_t term);
  // The new priority outweighs what callers chose before, and earlier handovers.
  void on_priority_changed();
  // Starts a pause, which doubles while handovers to this member follow each other.
  void on_handover(Time now, NodeId to);

  bool is_ready(NodeId id) const { return of(id).ready_since != time_never; }
  bool is_steady(Time now, NodeId id) const { return of(id).ready_since <= now - timeout_ * 2; }
  bool is_paused(Time now, NodeId id) const { return now < of(id).paused_until; }
  bool is_passed_over(NodeId id, std::uint64_t term) const { return of(id).passed_over_in == term; }

 private:
  struct Candidate {
    Time ready_since = time_never;
    std::uint64_t passed_over_in = 0;
    Time paused_until = Time::min();
    Duration pause{};
  };

  Candidate of(NodeId) const;

  Duration timeout_;
  std::map<NodeId, Candidate> candidates_;
};

}  // namespace cluster::replog
