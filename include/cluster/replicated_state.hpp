// The interfaces for an application's state that answers `Log::propose`, in memory or on disk.
//
// Threads: the methods are called one at a time, on any thread of the runtime or on
// `LogOptions::apply_on`. `restore` always runs on a background thread. So does the
// job that `begin_snapshot` returns, in parallel with `apply`. The host must lock what its own
// threads read.
//
// Errors: an exception counts as an error. A failed snapshot is discarded. Every other error stops
// this replica: its barriers fail, `Log::health` says why, and another member takes the leadership.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "cluster/result.hpp"
#include "cluster/state_machine.hpp"
#include "cluster/types.hpp"

namespace cluster {

// State in memory. Each start restores the newest snapshot and applies the entries after it.
class ReplicatedState {
 public:
  virtual ~ReplicatedState() = default;

  // Applies one command, and returns the result for its proposer. It must be deterministic. To
  // reject a command, return a result that says so: an error means that this replica is broken.
  virtual Result<Bytes> apply(const Entry&) = 0;

  // Returns a job for the state after the last `apply`. It must not block for long: copy small
  // data, share immutable data, or open a read transaction.
  virtual Result<SnapshotJob> begin_snapshot() = 0;

  // Replaces the state with the snapshot's. The replica is not ready meanwhile. If the reader
  // of a `DurableState` fails, return its error: the replica goes on, and fetches another copy.
  virtual Result<void> restore(SnapshotReader&) = 0;

  // Answers `Log::query` without changing the state. An error goes to the caller and stops nothing.
  // It runs between batches, so `apply` waits for it, and a `DurableState` has committed.
  virtual Result<Bytes> answer_query(ByteView /*request*/) {
    return Error{Errc::unsupported, "this log's state does not implement answer_query"};
  }
};

// How far a `DurableState` has come. The host stores both fields with its data.
struct StateCheckpoint {
  Position applied_end{};  // All entries before this one are applied; 0: the state is new.
  Bytes log_state{};       // Opaque: the log's identity, members and sessions at that position.

  friend bool operator==(const StateCheckpoint&, const StateCheckpoint&) = default;
};

// A state that consists of files which never change once they are written, such as a checkpoint of
// RocksDB. Members then fetch only the files that they lack, and resume after a restart.
class StateFiles {
 public:
  virtual ~StateFiles() = default;

  // Names a directory on the state's file system that the log may create, fill and empty.
  // Called when the log opens.
  virtual std::string transfer_directory() = 0;
  // Creates `directory` with the files of the state after the last `commit`, mostly as hard links.
  // A file that may still change must be copied. An error fails only this copy.
  virtual Result<void> link_files(const std::string& directory) = 0;
  // Replaces the state with these files, atomically and durably. It may rename `directory`.
  // The files are synced, and may be links of its own. Called like `restore`.
  virtual Result<void> adopt_files(const std::string& directory) = 0;
};

struct SessionRecord {
  Bytes key{};
  Bytes value{};

  friend bool operator==(const SessionRecord&, const SessionRecord&) = default;
};

// A table of the state in which the log keeps sessions, keys and their results, so that a commit
// stores only those that changed. It is part of the state: snapshots include it, and `restore`
// replaces it. Keys and values are binary. Once one member has a store, all need one.
class SessionStore {
 public:
  virtual ~SessionStore() = default;

  // Belongs to the transaction that the next `commit` ends. An empty value deletes the record.
  virtual Result<void> put_session(ByteView key, ByteView value) = 0;
  // Returns all committed records, in any order. Called after `checkpoint`, and before the first
  // `put_session`, when `apply` may have begun a transaction.
  virtual Result<std::vector<SessionRecord>> load_sessions() = 0;
};

// State on disk. Each start resumes at its checkpoint, and the log is truncated behind it. A
// snapshot is taken only for a member that needs one, or for a backup.
//
// The checkpoint is part of the state: a snapshot includes it, and `restore` replaces it together
// with the data, atomically and durably.
class DurableState : public ReplicatedState {
 public:
  // Returns the stored checkpoint. Called by the thread that opens the log, and after each
  // `restore` on its thread.
  virtual Result<StateCheckpoint> checkpoint() = 0;

  // Ends a batch of `apply` calls, which may be empty: stores their changes and the checkpoint in
  // one transaction. It need not sync, so a crash may lose the newest transactions, but only whole.
  virtual Result<void> commit(const StateCheckpoint&) = 0;

  // Makes all committed transactions durable. The log then drops the entries that they cover.
  virtual Result<void> sync() = 0;

  // The rest is optional, and matters for a large state.

  // Estimates the size of a copy; 0: unknown. It decides how many entries an absent member is
  // worth, and whether a copy can be staged. It is called after each `sync`, so it must be quick.
  virtual std::uint64_t estimate_state_bytes() { return 0; }
  // Makes the state new and empty, atomically and durably. It is called only for an outdated state
  // that leaves no room for its replacement, on the thread of `restore`.
  virtual Result<void> discard_outdated_state() {
    return Error{Errc::unsupported, "this log's state does not implement discard_outdated_state"};
  }
  virtual StateFiles* as_state_files() { return nullptr; }
  virtual SessionStore* as_session_store() { return nullptr; }
};

}  // namespace cluster
