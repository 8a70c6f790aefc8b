// Makes all calls of an application's `StateMachine`, `ReplicatedState` or `DurableState`, and
// keeps the sessions that belong to that state. Exceptions become errors.
//
// Threads: any, inside `enter` unless stated otherwise.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "cluster/log.hpp"
#include "replog/protocol/value_group.hpp"
#include "replog/sessions/outcome_batch.hpp"
#include "replog/sessions/query_answer.hpp"
#include "replog/sessions/session_table.hpp"
#include "replog/state/snapshot_streams.hpp"
#include "runtime/background_restore.hpp"
#include "runtime/gate.hpp"

namespace cluster::replog {

inline DurableState* durable_state(const LogOptions& options) {
  return dynamic_cast<DurableState*>(options.state);
}

inline bool is_for_state(const ValueView& value) {
  return is_data(value.kind) && !value.is_payload_omitted;
}

// Asks for a snapshot that becomes no file of the replica.
struct StateExport {
  Position end_min;
  // Runs in the background. The job writes the snapshot with its head, in small parts.
  std::function<Result<void>(const StatePlace&, const SnapshotJob&)> use;
};

class StateCalls {
 public:
  StateCalls(const LogOptions&, StateOwner, SessionLimits, std::shared_ptr<SnapshotShelf>);

  // Runs `f`, unless the log is being closed.
  template <class F>
  void enter(F f) {
    if (is_abandoned_) return;
    gate_.enter([&] {
      note_call("a call");
      entered_.fetch_add(1, std::memory_order_relaxed);
      f();
      entered_.fetch_sub(1, std::memory_order_relaxed);
    });
  }
  // The state itself may close the log, during any call.
  bool is_closed() const { return gate_.is_closed(); }

  // Applies a batch that ends at `place`. Returns the outcomes of its proposals if it `reports`.
  Result<std::vector<ProposalOutcome>> apply(const std::vector<EntryGroup>&,
                                             const StatePlace& place, bool reports);
  // Makes a `DurableState` durable up to `place`; does nothing for others.
  Result<void> sync(const StatePlace& place);
  // Takes the view that `write_snapshot` writes. Must follow `sync`.
  Result<void> begin_snapshot();
  Result<void> restore(const SnapshotOffered&);
  Result<void> load_sessions(ByteView);  // The state must already have their checkpoint.
  void use_sessions(SessionTable);
  QueryAnswer answer(ByteView request);

  // Copies between members (state_copies.cpp).
  std::uint64_t estimate_bytes();
  Result<void> link_files(const std::string& directory);
  Result<void> write_copy(SnapshotWriter&);  // Like `write_snapshot`, and also outside `enter`.
  Result<void> discard();
  Result<void> restore_copy(const SnapshotOffered&, const SnapshotHead&, SnapshotReader&);
  Result<void> adopt_files(const SnapshotOffered&, const std::string& directory);

  // Background thread, outside `enter`.
  Result<SnapshotOffered> write_snapshot(const SnapshotOffered& about, Time now);
  Result<void> export_snapshot(const StateExport&, const StatePlace&);  // Instead of writing it.
  bool is_snapshot_sound(std::uint64_t id) const;
  Result<Callback> read_snapshot(std::uint64_t id, const runtime::BackgroundRestore::Job&);

  // The rest may be called at any time.
  std::size_t sessions() const { return session_count_; }
  std::size_t result_bytes() const { return result_bytes_; }
  std::size_t keys() const { return key_count_; }
  // Returns the size of the session table in the last commit of a state without a `SessionStore`.
  std::size_t inline_session_bytes() const { return inline_session_bytes_; }
  std::uint64_t answers() const { return answers_; }
  bool is_entered() const { return entered_ != 0; }
  const char* running_call() const { return running_call_; }
  std::uint64_t applied_bytes() const { return applied_bytes_; }  // Cost, since the start.
  // Counts the entries that a `StateMachine` is applying in one call.
  std::size_t opaque_entries() const { return opaque_entries_; }
  std::uint64_t synced_state_bytes() const { return synced_state_bytes_; }  // 0: unknown.
  void cancel_streams() { is_cancelled_ = true; }
  void abandon() { is_abandoned_ = true; }  // Starts no more calls.
  void close() { gate_.close(); }           // Waits for a call that runs on another thread.
  // Releases a view that was not written. Must follow `close` and the end of background work.
  void drop_snapshot() { job_ = nullptr; }

 private:
  Result<void> apply_to_machine(const std::vector<EntryGroup>&);
  Result<void> apply_to_state(const EntryGroup&, Position& at, OutcomeBatch*);
  Result<void> complete_restore(const SnapshotOffered&);
  Result<void> commit(const StatePlace&);
  Result<void> restore_state(Position end, const SnapshotHead&, SnapshotReader&);
  void count_sessions();
  Result<Bytes> save_sessions();
  SessionStore* session_store() const;
  void note_call(const char* name) { running_call_.store(name, std::memory_order_relaxed); }
  void note_applied(std::uint64_t bytes) {
    applied_bytes_.store(applied_bytes_.load(std::memory_order_relaxed) + bytes,
                         std::memory_order_relaxed);
  }

  StateMachine* const machine_;  // Either this or `state_` is null.
  ReplicatedState* const state_;
  DurableState* const durable_;
  const StateOwner owner_;
  const SessionLimits limits_;
  const std::shared_ptr<SnapshotShelf> shelf_;

  SessionTable sessions_;
  StateCheckpoint committed_;
  // The snapshot that was begun. It stays here because it may refer to the state, and so must not
  // outlive the log in some queue.
  SnapshotJob job_;
  SnapshotHead head_;

  runtime::Gate gate_;
  std::atomic<bool> is_cancelled_ = false;
  std::atomic<bool> is_abandoned_ = false;
  std::atomic<std::uint64_t> answers_ = 0;
  std::atomic<int> entered_ = 0;
  std::atomic<const char*> running_call_ = "";
  std::atomic<std::uint64_t> applied_bytes_ = 0;
  std::atomic<std::size_t> opaque_entries_ = 0;
  std::atomic<std::uint64_t> synced_state_bytes_ = 0;
  std::atomic<std::size_t> session_count_ = 0;
  std::atomic<std::size_t> result_bytes_ = 0;
  std::atomic<std::size_t> key_count_ = 0;
  std::atomic<std::size_t> inline_session_bytes_ = 0;
};

}  // namespace cluster::replog
