// Decides which proposals are applied, and keeps their results for retries.
//
// The table is replicated state: it depends only on the entries, and is stored with the
// application's state. A session applies its commands in the order of their sequence numbers, so
// one number tells duplicates from new commands. One thread at a time may use it.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "cluster/log.hpp"
#include "replog/protocol/session_entry.hpp"
#include "replog/sessions/kept_results.hpp"
#include "replog/sessions/key_table.hpp"
#include "replog/sessions/session_records.hpp"

namespace cluster::replog {

// Part of the protocol: all members of a log must have the same limits.
struct SessionLimits {
  std::size_t sessions_max = 4096;
  std::size_t result_bytes_max = 4u << 20;  // All sessions share this limit.
  std::uint64_t idle_ms_max = 120'000;
  KeyLimits keys{};
};

class SessionTable {
 public:
  explicit SessionTable(SessionLimits limits = {}) : limits_(limits) {}

  // Handles an entry of `Kind::proposal`, and passes its command to `state` if it is new. After an
  // error, or an exception of `state`, the replica must stop.
  Result<ProposalOutcome> apply(const Entry&, ReplicatedState& state);
  // Does the same for a decoded proposal. The entry's data is the proposal's command.
  Result<ProposalOutcome> apply(Entry&&, const SessionEntry&, ReplicatedState& state);

  // A table that was never used is encoded as no bytes.
  Bytes encode() const;
  // Puts what has changed into the store, and returns the few bytes that belong into the same
  // transaction. After an error the replica must stop.
  Result<Bytes> save(SessionStore&);
  static Result<SessionTable> decode(ByteView, SessionLimits limits = {}, SessionStore* = nullptr);
  // Fails if `decode` needs a store and there is none.
  static Result<void> check_readable(ByteView, const SessionStore*);
  void set_limits(SessionLimits limits) { limits_ = limits; }

  std::size_t sessions() const { return sessions_.size(); }
  std::size_t result_bytes() const { return result_bytes_ + keys_.result_bytes(); }
  std::size_t keys() const { return keys_.size(); }
  WallTime time() const { return WallTime(WallTime::duration(time_ms_)); }

 private:
  struct Session {
    std::uint64_t next = 0;  // Lower sequence numbers are never applied again.
    Position used_at;
    std::uint64_t used_ms = 0;  // The table's clock at `used_at`.
    std::uint64_t age_ms = 0;   // The session's age that corresponds to `used_ms`.
    KeptResults results;        // They belong to the sequence numbers just before `next`.
    std::size_t bytes = 0;

    std::uint64_t first_kept() const { return next - results.size(); }
  };
  using Sessions = std::map<std::uint64_t, Session>;
  struct Stored {
    SessionRecords records;
    std::set<std::uint64_t> changed;  // These sessions differ from their records.
  };

  ProposalOutcome open(std::uint64_t request, Position);
  void advance_clock(Session&, std::uint64_t age_ms);
  Result<ProposalOutcome> apply_keyed(Session&, Entry&&, const SessionEntry&, ReplicatedState&);
  void end_command(Session&, KeptResult);
  ProposalOutcome repeat(const Session&, const SessionEntry&) const;
  void keep(Session&, KeptResult);
  void drop_oldest_result(Session&);
  void evict_results();
  Sessions::iterator remove(Sessions::iterator);
  void note_change(std::uint64_t session);

  // Formats (session_formats.cpp).
  bool is_plain() const { return keys() == 0 && time_ms_ == 0; }
  bool is_unused() const { return sessions_.empty() && clock_ms_ == 0 && is_plain(); }
  static void write_session(std::uint64_t id, const Session&, SessionRecords&);
  bool read_session(std::uint64_t id, SessionRecords&);
  void write_head(ByteWriter&, SessionRecords&) const;
  Result<SessionRecords> read_records(ByteView head, std::vector<SessionRecord>);
  Bytes encode_plain() const;
  void read_plain(ByteReader&);

  SessionLimits limits_;
  Sessions sessions_;
  std::uint64_t clock_ms_ = 0;  // Advances with the ages that the proposers report.
  std::size_t result_bytes_ = 0;
  KeyTable keys_;
  std::uint64_t time_ms_ = 0;     // The latest time that a leader has given to an entry.
  std::optional<Stored> stored_;  // Set while a `SessionStore` has the table.
};

}  // namespace cluster::replog
