// Keeps a `ClusterState` up to date with the log. It is the log's state machine: it decodes entries
// and applies them on the node thread, where the state is read.
//
// Entries are applied in batches. If the log delivers on another thread, that thread waits until
// the node thread has applied the batch, so no queue grows between them. An entry that cannot be
// decoded is logged, counted and skipped; every replica skips the same ones. Entries with a mark
// (key_entries.hpp) belong to the users' keys; a separate registry, which responds on its own
// threads, applies them. Snapshots and digests cover both states. If an entry begins a format that
// this version cannot read, nothing after it is applied, and callers are told.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <vector>

#include "cluster/log.hpp"
#include "cluster/metrics.hpp"
#include "cluster/state_machine.hpp"
#include "master/state/cluster_state.hpp"
#include "registry/digests/digest_note.hpp"
#include "registry/registry_access.hpp"
#include "runtime/background_restore.hpp"
#include "runtime/host.hpp"

namespace cluster::registry {

class RegistryDriver final : public StateMachine, public runtime::BackgroundRestore {
 public:
  // Called after each entry with the changes that it made; the list is empty for a skipped entry.
  // The observer may read `state()` and subscribe; it must not destroy the driver. A restored
  // snapshot causes no events. After `EndTasks`, a second call with the same position reports
  // that the ended tasks have moved to the history.
  using Observer = std::function<void(Position, const std::vector<ClusterEvent>&)>;

  using KeysCore = RegistryAccess::Core;

  // May be called from any thread. The driver must outlive the log whose state machine it is. Calls
  // for keys complete where `users` delivers, or where `host` does if it is null.
  explicit RegistryDriver(runtime::Host& host, RegistryLimits limits = {},
                          runtime::Host* users = nullptr);
  ~RegistryDriver()
      // May be called from any thread. Afterwards nothing is applied and no observer is called.
      override;

  RegistryDriver(const RegistryDriver&) = delete;
  RegistryDriver& operator=(const RegistryDriver&) = delete;

  // Called by the log.
  void apply(const std::vector<Entry>&) override;
  Result<SnapshotJob> begin_snapshot() override;
  Result<void> restore(SnapshotReader&) override;
  Job begin_restore() override;

  // Returns the users' keys; may be called from any thread. The caller starts them on the log
  // (`start_on`), informs them of the leadership, and stops them before the log is destroyed.
  KeysCore& keys() const;

  // The following functions may only be called on the node thread.
  const ClusterState& state() const;
  // Returns an immutable copy of the state for readers on other threads. Cheap.
  ClusterView view();
  // The digest and the last change of the cluster's state and the keys together.
  Digest digest() const;
  Position last_change() const;

  // Position of the last entry that was applied or skipped. Positions that the log uses itself
  // never appear here. So a new leader appends an entry; once that is applied, everything before
  // its term is too.
  Position applied() const;
  // Number of snapshots that the state was taken from. They cause no events.
  std::uint64_t restores() const;

  // Adds an observer for all later entries. Observers are called in the order of their
  // subscription.
  void subscribe(Observer);

  // Sets the observer of entries that compare replicas. It is called before the other observers. At
  // a CompareDigests the state includes exactly the entries before it.
  void on_note(std::function<void(Position, const DigestNote&)> observer);

  // Sets the observer that is called when an entry begins a format that this version cannot read;
  // called immediately if that has happened.
  void on_unreadable(std::function<void(const Error&)> observer);

  Metrics metrics() const;

 private:
  struct Body;
  runtime::Host& host_;
  std::shared_ptr<Body> body_;
};

}  // namespace cluster::registry
