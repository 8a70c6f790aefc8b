// A candidate's phase 1: collects what a quorum has accepted, and chooses what must be proposed
// again.
//
// Source: Lamport, "Paxos Made Simple", 2.2 (P2c): at each open position, only the value with the
// highest ballot that any member of a quorum reports may be proposed. If none is reported, any
// value may. docs/PROTOCOL.md, "Terms never fall", says what the reports for different positions
// imply for each other.
#pragma once

#include <map>
#include <set>

#include "replog/protocol/configuration.hpp"
#include "replog/protocol/messages.hpp"

namespace cluster::replog {

class Preparation {
 public:
  Preparation(Configuration configuration, Ballot ballot, Position from)
      : configuration_(std::move(configuration)),
        ballot_(ballot),
        from_(from),
        chosen_end_(from),
        end_(from) {}

  Ballot ballot() const { return ballot_; }
  Position from() const { return from_; }

  // Takes a granted answer and returns true, or ignores it if it is not the next one expected from
  // this member.
  bool take(NodeId member, const Promised&);

  // Returns the position to ask this member from next.
  Position next_of(NodeId member) const;
  bool is_whole(NodeId member) const { return whole_.contains(member); }
  bool has_quorum() const;
  // Returns whether no value that must be proposed again, or is reported as chosen, lacks its
  // payload. If a witness reports a value, the payload comes from a member that has the same value.
  bool has_data() const;

  // At positions in [from, chosen_end) the best entry is the chosen one, because a member reported
  // it as chosen. The members that answered have accepted nothing from `end` on.
  Position chosen_end() const { return chosen_end_; }
  Position end() const { return end_; }
  const LogEntry* best(Position at) const;
  std::uint64_t highest_term() const;  // Among the best entries; 0 if none has a term.

  // Returns what must be proposed at [first, end()). `term` is the term of the last settled entry
  // before `first`.
  std::vector<Value> open_values(Position first, std::uint64_t term) const;

 private:
  Configuration configuration_;
  Ballot ballot_;
  Position from_;
  Position chosen_end_;
  Position end_;
  std::map<NodeId, Position> next_;
  // Each member reported its entries before this position as chosen.
  std::map<NodeId, Position> settled_;
  std::set<NodeId> whole_;
  std::map<Position, LogEntry> best_;
  // Payloads by position and term. Only used if there are witnesses.
  std::map<std::pair<Position, std::uint64_t>, Bytes> data_;
};

}  // namespace cluster::replog
