// Decides which proposals are applied, and keeps their results for retries.
//
// The table is replicated state: it depends only on the entries, and is stored with the
// application's state. A session applies its commands in the order of their sequence numbers, so
// one number tells duplicates from new commands. One thread at a time may use it.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>

#include "cluster/log.hpp"
#include "replog/sessions/session_entry.hpp"

namespace cluster::replog {

// Part of the protocol: all members of a log must have the same limits.
struct SessionLimits {
  std::size_t sessions_max = 4096;
  std::size_t result_bytes_max = 4u << 20;  // Of all sessions together.
  std::uint64_t idle_ms_max = 120'000;
};

class SessionTable {
 public:
  explicit SessionTable(SessionLimits limits = {}) : limits_(limits) {}

  // Handles an entry of `Kind::proposal`, and passes its command to `state` if it is new. After an
  // error, or an exception of `state`, the replica must stop.
  Result<ProposalOutcome> apply(const Entry&, ReplicatedState& state);

  // A table that was never used is encoded as no bytes.
  Bytes encode() const;
  static Result<SessionTable> decode(ByteView, SessionLimits limits = {});

  std::size_t sessions() const { return sessions_.size(); }
  std::size_t result_bytes() const { return result_bytes_; }

 private:
  using KeptResult = std::optional<std::string>;  // None if it was too large to keep.
  struct Session {
    std::uint64_t next = 0;  // Lower sequence numbers are never applied again.
    Position used_at;
    std::uint64_t used_ms = 0;       // The table's clock at `used_at`.
    std::uint64_t age_ms = 0;        // The session's age that corresponds to `used_ms`.
    std::deque<KeptResult> results;  // Of the sequence numbers just before `next`.
    std::size_t bytes = 0;

    std::uint64_t first_kept() const { return next - results.size(); }
  };
  using Sessions = std::map<std::uint64_t, Session>;

  ProposalOutcome open(std::uint64_t request, Position);
  void advance_clock(Session&, std::uint64_t age_ms);
  static ProposalOutcome repeat(const Session&, const SessionEntry&);
  void keep(Session&, KeptResult);
  void drop_oldest_result(Session&);
  void evict_results();
  Sessions::iterator remove(Sessions::iterator);

  SessionLimits limits_;
  Sessions sessions_;
  std::uint64_t clock_ms_ = 0;  // Advances with the ages that the proposers report.
  std::size_t result_bytes_ = 0;
};

}  // namespace cluster::replog
