// A `ReplicatedState` or `DurableState` that consists of the host's functions.
#pragma once

#include <list>
#include <shared_mutex>
#include <string>
#include <vector>

#include "bindings/c/handles.hpp"

namespace cluster::c {

// Calls the functions until it is detached. Snapshot jobs share it, and may outlive their log.
class StateFunctions : public std::enable_shared_from_this<StateFunctions> {
 public:
  static Result<std::shared_ptr<StateFunctions>> take(const cluster_state*);
  explicit StateFunctions(const cluster_state& table)
      : table_(table), transfer_directory_(text(table.transfer_directory)) {}

  bool is_durable() const { return table_.checkpoint != nullptr; }
  bool has_files() const { return table_.link_files != nullptr; }
  bool has_sessions() const { return table_.put_session != nullptr; }
  const std::string& transfer_directory() const { return transfer_directory_; }

  Result<Bytes> apply(const Entry&);
  Result<SnapshotJob> begin_snapshot();
  Result<void> restore(SnapshotReader&);
  Result<StateCheckpoint> checkpoint();
  Result<void> commit(const StateCheckpoint&);
  Result<void> sync();
  Result<Bytes> answer_query(ByteView request);
  std::uint64_t estimate_state_bytes();
  Result<void> discard_outdated_state();
  Result<void> link_files(const std::string& directory);
  Result<void> adopt_files(const std::string& directory);
  Result<void> put_session(ByteView key, ByteView value);
  Result<std::vector<SessionRecord>> load_sessions();

  // Waits for running functions, and releases the remaining views. Later calls fail with `closed`.
  void detach();

 private:
  using View = std::list<void*>::iterator;

  template <class Function>
  Result<void> call(const char* name, Function);
  template <class Function>
  Result<Bytes> call_for_bytes(const char* name, Function);
  Result<void> write(View, SnapshotWriter&);
  void release(View);

  const cluster_state table_;
  const std::string transfer_directory_;  // The table's own text is valid only during the open.
  std::atomic<bool> is_detached_ = false;
  std::shared_mutex running_;  // Each running function holds it shared.
  std::mutex views_mutex_;
  std::list<void*> views_;  // The snapshots that have begun and are not released.
};

std::unique_ptr<ReplicatedState> state_calling(std::shared_ptr<StateFunctions>);

}  // namespace cluster::c
