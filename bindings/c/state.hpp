// A `ReplicatedState` or `DurableState` that consists of the host's functions.
#pragma once

#include <list>
#include <shared_mutex>

#include "bindings/c/handles.hpp"

namespace cluster::c {

// Calls the functions until it is detached. Snapshot jobs share it, and may outlive their log.
class StateFunctions : public std::enable_shared_from_this<StateFunctions> {
 public:
  static Result<std::shared_ptr<StateFunctions>> take(const cluster_state*);
  explicit StateFunctions(const cluster_state& table) : table_(table) {}

  bool is_durable() const { return table_.checkpoint != nullptr; }

  Result<Bytes> apply(const Entry&);
  Result<SnapshotJob> begin_snapshot();
  Result<void> restore(SnapshotReader&);
  Result<StateCheckpoint> checkpoint();
  Result<void> commit(const StateCheckpoint&);
  Result<void> sync();

  // Waits for running functions, and releases the remaining views. Later calls fail with `closed`.
  void detach();

 private:
  using View = std::list<void*>::iterator;

  template <class Function>
  Result<void> call(const char* name, Function);
  Result<void> write(View, SnapshotWriter&);
  void release(View);

  const cluster_state table_;
  std::atomic<bool> is_detached_ = false;
  std::shared_mutex running_;  // Each running function holds it shared.
  std::mutex views_mutex_;
  std::list<void*> views_;  // The snapshots that have begun and are not released.
};

std::unique_ptr<ReplicatedState> state_calling(std::shared_ptr<StateFunctions>);

}  // namespace cluster::c
