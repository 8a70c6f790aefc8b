// Decides whether this replica's state is wrong, by comparing the digests that the replicas report
// for one position. Pure; each replica has one.
//
// This replica is wrong if more than half of the voters that keep the state report the same digest,
// and its own differs from it. If no digest has such a majority, nobody can tell which state is
// wrong: all replicas continue and log the difference.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "registry/digests/digest_note.hpp"

namespace cluster::registry {

class DigestCheck {
 public:
  enum class Verdict {
    open,    // Too few replicas have reported.
    agreed,  // All replicas have the same state as this one.
    differ,  // The states differ, but this one is not known to be wrong.
    odd,     // This one's state is wrong.
  };

  explicit DigestCheck(NodeId self) : self_(self) {}

  // Starts a comparison at `at`. `own` is the digest of the state after every entry before `at`.
  // Returns the report to append.
  ReportDigest compare(Position at, const Digest& own);
  // Processes a report of any replica, including this one. `judges` are the voters that keep the
  // state.
  Verdict on(const ReportDigest&, const std::vector<NodeId>& judges);

  Position at() const { return at_; }  // Position of the latest comparison; 0 before the first.
  // Replicas that reported the majority's digest, from which the correct state can be read. Valid
  // after `odd`.
  std::vector<NodeId> right_ones() const;
  // Replicas that reported another digest than this one.
  std::vector<NodeId> different_ones() const;

 private:
  NodeId self_;
  Position at_;
  Digest own_{};
  std::map<NodeId, Digest> said_;
  std::optional<Digest> right_;
};

}  // namespace cluster::registry
