// Runs several logs in one process. Each log decides, leads and applies independently, but all
// share the process's connections, its disk thread and one store, in which one sync serves the
// writes of all logs.
//
// Open one host per process and open logs on it. Each log has an id, which is the same at all its
// members, and may have its own `StateMachine`. An idle log is quiescent: it sends no heartbeats,
// and its members rely on the hosts watching each other instead. See docs/concepts/shards.md.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "cluster/log.hpp"
#include "cluster/metrics.hpp"
#include "cluster/result.hpp"
#include "cluster/runtime.hpp"
#include "cluster/types.hpp"

namespace cluster {

using LogId = Id<struct LogTag>;  // Identifies one of a host's logs; the same at all its members.

struct LogHostOptions {
  std::string directory{};  // Holds all logs of this host and nothing else; created when missing.
  // The identity of this process in all of its logs. An existing directory already knows it.
  ClusterUid cluster{};
  NodeId self{};
  Endpoint listen{};

  // Controls how hosts watch each other: quiescent logs treat a host that is silent for
  // `silence_max` as failed. Must be the same at all hosts.
  Duration silence_max = std::chrono::milliseconds(600);
  Duration beat_interval = std::chrono::milliseconds(60);

  // Logs with a state take snapshots to stay within this limit. Writes beyond it make all logs
  // fail.
  std::size_t store_bytes_max = std::size_t{64} << 30;

  // Spreads the leaders of the logs evenly over their hosts. A leader stays if it has a `Writer` or
  // was named by `transfer_leadership`. A log without `LogOptions::state` moves only while idle.
  bool balance_leaders = true;

  // One budget for the copies of all logs' states, in each direction; 0: no limit.
  std::size_t transfers_max = 2;
  std::size_t transfer_bytes_per_second = 64 << 20;

  std::vector<Peer> addresses{};  // As `LogOptions::addresses`, for all logs.
};

// Threads: every method may be called from any thread but the runtime's own.
class LogHost {
 public:
  // Fails like `Log::open`, and with `wrong_cluster` for a directory that belongs to a single log.
  static Result<LogHost> open(Runtime&, LogHostOptions);

  LogHost(LogHost&&) noexcept;
  ~LogHost();  // Logs that are still open keep working, and keep what they share.

  NodeId self() const;
  Endpoint endpoint() const;  // Where the host listens.

  // Opens a log, which is used like any other and may outlive the host. If the store does not know
  // the log yet, `members` (the same list at all founders) or `join` must say how it begins.
  // `LogOptions::directory`, `cluster`, `self`, `listen`, `store` and `store_bytes_max` come from
  // the host; if given, they must agree with it. Fails with `invalid_argument` for an id that is
  // already open.
  Result<Log> open_log(LogId, LogOptions);
  Result<Log> found_log(LogId, LogOptions);  // Like `Log::found`.

  // Deletes this host's replica, which must be closed, and frees its space. The files of a
  // `DurableState` are the caller's to delete. Succeeds if there is no such replica.
  Result<void> remove_log(LogId);
  // Creates a log from a file of `Log::backup`, with this host as its only member. Fails with
  // `already_exists` if the host has a replica. A `DurableState` must be new.
  Result<Log> restore_log(LogId, const std::string& path, LogOptions);
  // Opens a log that has lost its quorum for good, with this host as its only member. Entries that
  // this replica lacks are lost. `members` may name a new endpoint. Fails with `not_found` if the
  // host has no replica.
  Result<Log> recover_log(LogId, LogOptions);

  // Lists the logs that the store knows, open or not.
  std::vector<LogId> logs() const;
  Metrics metrics() const;  // Metrics of the shared parts.

 private:
  struct Impl;
  explicit LogHost(std::shared_ptr<Impl> impl);
  std::shared_ptr<Impl> impl_;
};

}  // namespace cluster
