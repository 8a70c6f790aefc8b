// One replica's durable storage.
//
// Threads: `commit` on the disk thread (or wherever the driver performs changes), one at a time;
// `read`, `check` and `usage` on any thread, at the same time.
#pragma once

#include <cstdint>
#include <vector>

#include "cluster/log_host.hpp"
#include "cluster/result.hpp"
#include "replog/protocol/acceptor.hpp"
#include "replog/protocol/core/effects.hpp"

namespace cluster::replog {

// Identifies the member that owns a directory. It is made with the directory, never changes, and is
// never used again.
struct Identity {
  ClusterUid cluster;
  NodeId member;
  std::uint64_t incarnation = 0;  // A random number, generated with the directory.
  LogContent content = LogContent::unknown;
  // The replica follows a removal, restore or recovery of a hosted log, whose old members may live.
  bool is_successor = false;
  friend bool operator==(const Identity&, const Identity&) = default;
};

struct StoredEntries {
  std::vector<LogEntry> entries;  // Sorted by position.
  // Position of the damaged entry where reading stopped; none if there was none.
  Position damaged;
};

// The result of checking a range of the store.
struct RangeCheck {
  Position end;  // The range was checked up to here.
  std::vector<Position> damaged;
  // Positions without an entry; only an error among chosen entries.
  std::vector<PositionRange> missing;
  std::uint64_t bytes = 0;  // Number of bytes that were read.
  // Checksum of the values (kind, term, data) of all sound entries, position by position. It is
  // equal on members that hold the same chosen entries, whatever their ballots.
  std::uint32_t checksum = 0;
};

struct StoreUsage {
  std::uint64_t bytes = 0;  // Disk space, including files that are kept ready.
  std::uint64_t bytes_max = 0;
};

struct LogSpace {
  std::uint64_t held = 0;       // The space of a log's entries.
  std::uint64_t share = 0;      // With this much, the log should take no more; 0: no limit.
  std::uint64_t share_min = 0;  // Other logs cannot lower the share below this; 0: there are none.
};

class Store {
 public:
  virtual ~Store() = default;

  virtual const Identity& identity() const = 0;

  // Makes all of `changes` durable before it returns, or none after a crash or an error. After an
  // error the store must not be used again, because only a restart can tell what the disk holds.
  // Fails with `storage` if the disk failed, is full (the context says so), or the configured limit
  // is reached.
  virtual Result<void> commit(const std::vector<Change>& changes) = 0;

  // Returns the durable entries in [first, end), in order, until `bytes_max` is exceeded, and at
  // least one if there is one. A gap is not an error.
  virtual Result<StoredEntries> read(Position first, Position end, std::size_t bytes_max) const = 0;

  // Reads the entries in [first, end) from the disk itself, until `bytes_max` is exceeded.
  virtual Result<RangeCheck> check(Position first, Position end, std::size_t bytes_max) const = 0;

  // Must be called before the first commit. Returns the durable state, with the newest
  // `window_bytes` of chosen entries and all open ones. Fails with `corrupt` if the promise, the
  // configuration or the identity is damaged: this replica must then stop, and the context says
  // what to do.
  virtual Result<Recovered> recover(std::size_t window_bytes) = 0;

  virtual StoreUsage usage() const = 0;

  // Returns the disk space of the entries in [first, end) if it is more than their data, as in a
  // journal, where each commit takes whole blocks. 0: about as much as their data.
  virtual std::uint64_t space(Position /*first*/, Position /*end*/) const { return 0; }

  // Measures the log, whose entries are [first, end). The share leaves room for open writes and for
  // prepared files.
  virtual LogSpace log_space(Position first, Position end) const {
    return {.held = space(first, end), .share = usage().bytes_max / 8 * 5};
  }
  // Tells the store how many further bytes the disk can spare for it.
  virtual void advise_room(std::uint64_t /*bytes*/) const {}
  // All members are upgraded, so this one need not stay readable for the previous release.
  virtual void allow_newest_format() {}
};

// What a store of several logs needs to stay within its limit.
struct SpaceNeeds {
  std::vector<LogId> holders;  // The store is filling, and these logs keep its oldest part.
  bool is_nearly_full = false;
  bool wants_commit = false;  // Any commit, also an empty one, helps to free space.
};

// The changes of one of several logs, to be made durable together with the others'.
struct LogChanges {
  LogId log;
  const std::vector<Change>* changes;
};

}  // namespace cluster::replog
