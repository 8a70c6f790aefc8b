// Follows the cluster's state: its agents, frameworks, roles, jobs and tasks.
//
//   auto events = EventStream::open(runtime, {.masters = masters}).value();
//   StateRows rows;
//   for (;;) {
//     EventBatch batch = events.next().get().value();
//     apply(batch, rows);
//     if (!batch.is_partial) show(rows);  // Exactly the state at `batch.position`.
//   }
//
// The first batches have all rows, and later ones those that have changed. A program that is
// restarted, or loses its connection, continues from the last `cursor`, at any master. It gets all
// rows again only if it was away for too long.
//
// Threads: every method may be called from any thread. Continuations run where the runtime
// delivers. Destroying the stream completes an open call with `Errc::closed`.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "cluster/fields.hpp"
#include "cluster/op.hpp"
#include "cluster/result.hpp"
#include "cluster/runtime.hpp"
#include "cluster/types.hpp"

namespace cluster {

// A row that was added, has changed, or was removed.
struct RowChange {
  std::string table;  // "agents", "frameworks", "roles", "jobs", "services" or "tasks".
  std::string key;    // Its id; FRAMEWORK/TASK for tasks.
  // A JSON object, as `cluster TABLE --json` prints it. Empty: the row was removed. A task that has
  // ended appears once more with its last state before it is removed.
  std::string row;

  CLUSTER_FIELDS(table, key, row)
  friend bool operator==(const RowChange&, const RowChange&) = default;
};

struct EventBatch {
  std::vector<RowChange> rows;  // In the order of the changes.
  std::string cursor;           // See `EventStreamOptions`.
  std::uint64_t position = 0;   // The position in the log.
  bool is_reset = false;        // Forget all rows before you apply this batch.
  bool is_partial = false;      // More rows follow before the state is that of `position`.

  CLUSTER_FIELDS(rows, cursor, position, is_reset, is_partial)
  friend bool operator==(const EventBatch&, const EventBatch&) = default;
};

// Rows by table and key.
using StateRows = std::map<std::string, std::map<std::string, std::string>>;
void apply(const EventBatch&, StateRows&);

struct EventStreamOptions {
  std::vector<Endpoint> masters{};  // Some of them; the stream finds the one that leads.
  // The `cursor` of an earlier batch. Empty: begins with all rows. "now": only later changes.
  std::string cursor{};
  std::string token{};  // Proves who this program is. Empty: the certificate of the runtime does.
};

class EventStream {
 public:
  // Returns without connecting.
  static Result<EventStream> open(Runtime&, EventStreamOptions);

  EventStream(EventStream&&) noexcept;
  EventStream& operator=(EventStream&&) noexcept;
  ~EventStream();

  // Yields the next changes, as soon as there are any. While no master leads, it waits. Only one
  // call may be open at a time. Fails with `permission` if the caller may not view anything.
  Op<EventBatch> next();

 private:
  struct Impl;
  explicit EventStream(std::shared_ptr<Impl> impl);
  std::shared_ptr<Impl> impl_;
};

}  // namespace cluster
