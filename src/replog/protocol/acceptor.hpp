// The acceptor keeps one member's promises and accepted entries. It grants only what is durable, so
// grants are in `then`. Refusals promise nothing and are in `now`.
//
// Source: Lamport, "Paxos Made Simple", 2.2 (P1a, P2a), for all positions from a given one on at
// once.
#pragma once

#include "base/check.hpp"
#include "replog/protocol/core/effects.hpp"
#include "replog/protocol/entry_cache.hpp"

namespace cluster::replog {

// The state that a store returns at the start.
struct Recovered {
  Ballot promised;
  Position chosen_end{1};  // A lower bound.
  // Beginning of the range of `entries`. Older ones are only in the store.
  Position first{1};
  std::vector<LogEntry> entries;  // Sorted; every sound entry that was accepted from `first` on.
  std::uint64_t chosen_term = 0;  // Term of the last entry before `chosen_end` that has one.
  Configuration configuration;    // The latest configuration; empty if there is none.
  Position kept_from{1};          // Older entries are not kept.
  std::uint64_t kept_term = 0;    // Term of the last entry before `kept_from` that has one.
  // Positions from `kept_from` on whose entry was durable and cannot be read any more, or may have
  // been. This member must not answer for them.
  std::vector<PositionRange> damaged;
};

class Acceptor {
 public:
  Acceptor(NodeId self, const Recovered& recovered, std::size_t answer_bytes_max);

  Ballot promised() const { return promised_; }
  Position end() const { return window_.end(); }
  const EntryCache& window() const { return window_; }

  void on(NodeId from, const Prepare&, Position chosen_end, Effects&);
  // `chosen_end` is this member's own: positions before it are not written again.
  void on(NodeId from, const Accept&, Position chosen_end, Effects&);

  // Stores an entry that another member reports as chosen. Returns false, and changes nothing, if
  // this member accepted a different value at the same ballot or a later one.
  bool keep_chosen(const LogEntry&, Effects&);

  // Writes a chosen entry again that was lost.
  void restore(const LogEntry&, Effects&);

  // As a witness, it keeps no application data from now on.
  void become_witness(bool is_witness) { is_witness_ = is_witness; }
  bool is_witness() const { return is_witness_; }

  // Removes entries before `end` from memory. They must be durable and chosen.
  void release(Position end) { window_.release_before(end); }
  // Tells the acceptor that everything before `first` is chosen, whether it is stored here or not.
  void begin_at(Position first) { window_.begin_at(first); }

 private:
  void keep(EntryGroup, Effects&);
  Value kept(const Value& value) const { return is_witness_ ? value.bare() : value; }

  NodeId self_;
  Ballot promised_;
  EntryCache window_;
  std::size_t answer_bytes_max_;
  bool is_witness_ = false;
};

}  // namespace cluster::replog
