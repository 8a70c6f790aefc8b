// The layout of several logs in one journal. Each commit is a sequence of the journal's entries:
//
//   summary | the logs' own entries, log by log | the summary again
//
// The journal makes all of it durable or nothing. For each log in the commit, the summary contains
// the log's new state and the positions that follow. It also repeats the previous commit's summary,
// so that even if a whole commit is lost, it is known which logs it belonged to.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "cluster/log_host.hpp"
#include "replog/protocol/types.hpp"

namespace cluster::replog {

// Tells apart the replicas that one log id has had on this host. All fields are 0 for the first.
struct ReplicaMark {
  std::uint64_t generation = 0;   // Entries and members of other generations are deleted.
  std::uint64_t incarnation = 0;  // 0: that of the host's directory.
  bool is_removed = false;        // Its files and entries, if any, are garbage.
  friend bool operator==(const ReplicaMark&, const ReplicaMark&) = default;
};

// The sum of all changes of a log so far, except its entries and its members.
struct LogState {
  Ballot promised;
  Position chosen_end{1};
  std::uint64_t chosen_term = 0;
  Position kept_from{1};
  std::uint64_t kept_term = 0;
  Position entries_end{1};       // Follows the highest position ever written.
  Position configuration_since;  // The entry that set the members.
  ReplicaMark mark{};
  friend bool operator==(const LogState&, const LogState&) = default;
};

// The part of a commit that belongs to one log.
struct LogRecord {
  LogId log;
  LogState state;
  // Encoded. Set if the commit changes the members, or repeats them so that older commits can be
  // dropped.
  std::optional<Bytes> configuration;
  std::vector<PositionRange> damaged;  // Positions that are lost and not written again yet.
  // Positions of its entries in this commit, in the order of storage.
  std::vector<PositionRange> runs;
  friend bool operator==(const LogRecord&, const LogRecord&) = default;
};

struct CommitRecord {
  std::uint64_t start = 0;  // Position of the first summary in the journal.
  std::vector<LogRecord> logs;

  std::uint64_t entries() const;
  std::uint64_t end() const { return start + entries() + 2; }
  friend bool operator==(const CommitRecord&, const CommitRecord&) = default;
};

struct Summary {
  CommitRecord commit;
  std::optional<CommitRecord> previous;
};

Bytes encode(const CommitRecord&);
// `previous` is the encoded record of the previous commit; empty if there was none.
Bytes encode_summary(const Bytes& commit, const Bytes& previous);
// Returns nothing if the bytes are not a valid summary.
std::optional<Summary> decode_summary(ByteView);

// Makes the journal entry that holds a summary. Its ballot is one that no member can have.
LogEntry summary_entry(std::uint64_t at, Bytes summary);
bool is_summary(const LogEntry&);

}  // namespace cluster::replog
