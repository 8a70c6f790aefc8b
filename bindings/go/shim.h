// The functions of cluster/c.h in a form that Go can call. Each call returns its error's text,
// because the library keeps that text per thread and a goroutine may continue on another thread.
// Arguments are plain values, because Go must not pass pointers to memory that contains pointers.
// The bytes of a slice are a `char*`: for a `void*`, cgo would refuse a slice of an array that lies
// in a struct with pointers.
#pragma once

#include <cluster/c.h>
#include <stdlib.h>
#include <string.h>

typedef struct told {
  int32_t code;
  char* text;    // The error's text. The caller frees it.
  char* reason;  // Its typed reason as JSON, or NULL. The caller frees it.
} told;

typedef struct asked {
  int64_t timeout_ms;
  int32_t is_local;
  const void* space;
  size_t space_size;
} asked;

static inline told tell(int32_t code) {
  told result = {code, NULL, NULL};
  if (code != CLUSTER_OK) result.text = strdup(cluster_error_text());
  if (code != CLUSTER_OK && cluster_error_reason()) result.reason = strdup(cluster_error_reason());
  return result;
}

static inline cluster_slice slice_of(const void* data, size_t size) {
  cluster_slice slice = {data, size};
  return slice;
}

static inline cluster_call call_of(asked how) {
  cluster_call call = CLUSTER_CALL_INIT;
  call.timeout_ms = how.timeout_ms;
  call.is_local = how.is_local;
  call.space = slice_of(how.space, how.space_size);
  return call;
}

static inline cluster_key_range range_of(int32_t kind, const void* begin, size_t begin_size,
                                         const void* end, size_t end_size) {
  cluster_key_range range = {kind, 0, {begin, begin_size}, {end, end_size}};
  return range;
}

// ---- The queue and the runtime ----

static inline told shim_queue_open(cluster_queue** out) {
  return tell(cluster_queue_open(NULL, out));
}
static inline told shim_runtime_open(const cluster_runtime_options* options,
                                     cluster_runtime** out) {
  return tell(cluster_runtime_open(options, out));
}

// ---- The log ----

static inline void shim_log_options_init(cluster_log_options* options) {
  const cluster_log_options defaults = CLUSTER_LOG_OPTIONS_INIT;
  *options = defaults;
}
static inline told shim_log_open(cluster_runtime* runtime, const cluster_log_options* options,
                                 cluster_log** out) {
  return tell(cluster_log_open(runtime, options, out));
}
static inline told shim_log_append(cluster_log* log, const char* data, size_t size, asked how,
                                   uint64_t tag) {
  if (how.timeout_ms == 0) return tell(cluster_log_append(log, slice_of(data, size), NULL, tag));
  const cluster_call call = call_of(how);
  return tell(cluster_log_append(log, slice_of(data, size), &call, tag));
}
static inline told shim_log_append_all(cluster_log* log, const cluster_slice* entries, size_t count,
                                       asked how, uint64_t tag) {
  const cluster_call call = call_of(how);
  return tell(cluster_log_append_all(log, entries, count, &call, tag));
}
static inline told shim_log_read(cluster_log* log, uint64_t from, uint64_t to, size_t bytes_max,
                                 asked how, uint64_t tag) {
  const cluster_call call = call_of(how);
  return tell(cluster_log_read(log, from, to, bytes_max, &call, tag));
}
static inline told shim_log_catch_up(cluster_log* log, asked how, uint64_t tag) {
  const cluster_call call = call_of(how);
  return tell(cluster_log_catch_up(log, &call, tag));
}
static inline told shim_log_wait(cluster_log* log, uint64_t from, uint64_t tag) {
  return tell(cluster_log_wait(log, from, tag));
}
static inline told shim_log_watch_leadership(cluster_log* log, uint64_t tag) {
  return tell(cluster_log_watch_leadership(log, tag));
}
static inline told shim_log_watch_health(cluster_log* log, uint64_t tag) {
  return tell(cluster_log_watch_health(log, tag));
}
static inline told shim_log_truncate(cluster_log* log, uint64_t to, asked how, uint64_t tag) {
  const cluster_call call = call_of(how);
  return tell(cluster_log_truncate(log, to, &call, tag));
}
static inline told shim_log_take_snapshot(cluster_log* log, asked how, uint64_t tag) {
  const cluster_call call = call_of(how);
  return tell(cluster_log_take_snapshot(log, &call, tag));
}
static inline told shim_log_read_barrier(cluster_log* log, asked how, uint64_t tag) {
  const cluster_call call = call_of(how);
  return tell(cluster_log_read_barrier(log, &call, tag));
}
static inline told shim_log_members(cluster_log* log, uint64_t tag) {
  return tell(cluster_log_members(log, tag));
}
static inline told shim_log_set_role(cluster_log* log, uint64_t member, int32_t role, asked how,
                                     uint64_t tag) {
  const cluster_call call = call_of(how);
  return tell(cluster_log_set_role(log, member, role, &call, tag));
}
static inline told shim_log_remove_member(cluster_log* log, uint64_t member, asked how,
                                          uint64_t tag) {
  const cluster_call call = call_of(how);
  return tell(cluster_log_remove_member(log, member, &call, tag));
}
static inline told shim_log_transfer(cluster_log* log, uint64_t member, asked how, uint64_t tag) {
  const cluster_call call = call_of(how);
  return tell(cluster_log_transfer(log, member, &call, tag));
}
static inline told shim_log_start_writer(cluster_log* log, asked how, uint64_t tag) {
  const cluster_call call = call_of(how);
  return tell(cluster_log_start_writer(log, &call, tag));
}
static inline told shim_writer_append(cluster_writer* writer, const char* data, size_t size,
                                      asked how, uint64_t tag) {
  const cluster_call call = call_of(how);
  return tell(cluster_writer_append(writer, slice_of(data, size), &call, tag));
}
static inline told shim_log_read_status(cluster_log* log, cluster_log_status* status) {
  status->size = sizeof *status;
  return tell(cluster_log_read_status(log, status));
}
static inline told shim_snapshot_write(cluster_log* log, uint64_t snapshot, const char* data,
                                       size_t size) {
  return tell(cluster_snapshot_write(log, snapshot, slice_of(data, size)));
}
static inline told shim_snapshot_fail(cluster_log* log, uint64_t snapshot, const char* why) {
  return tell(cluster_snapshot_fail(log, snapshot, why));
}
static inline told shim_snapshot_end(cluster_log* log, uint64_t snapshot, int32_t error) {
  return tell(cluster_snapshot_end(log, snapshot, error));
}

// ---- The registry ----

static inline told shim_registry_open(cluster_runtime* runtime, const cluster_log_options* options,
                                      cluster_registry** out) {
  return tell(cluster_registry_open(runtime, options, out));
}
static inline void shim_connect_options_init(cluster_connect_options* options) {
  cluster_connect_options defaults = CLUSTER_CONNECT_OPTIONS_INIT;
  *options = defaults;
}
static inline told shim_registry_connect(cluster_runtime* runtime,
                                         const cluster_connect_options* options,
                                         cluster_registry** out) {
  return tell(cluster_registry_connect(runtime, options, out));
}
static inline told shim_registry_get(cluster_registry* registry, const void* key, size_t key_size,
                                     asked how, uint64_t tag) {
  const cluster_call call = call_of(how);
  return tell(cluster_registry_get(registry, slice_of(key, key_size), &call, tag));
}
static inline told shim_registry_range(cluster_registry* registry, int32_t kind, const void* begin,
                                       size_t begin_size, const void* end, size_t end_size,
                                       cluster_read_options what, asked how, uint64_t tag) {
  const cluster_call call = call_of(how);
  const cluster_key_range range = range_of(kind, begin, begin_size, end, end_size);
  what.size = sizeof what;
  return tell(cluster_registry_range(registry, &range, &what, &call, tag));
}
static inline told shim_registry_put(cluster_registry* registry, const void* key, size_t key_size,
                                     const char* value, size_t value_size, uint64_t lease,
                                     asked how, uint64_t tag) {
  const cluster_call call = call_of(how);
  return tell(cluster_registry_put(registry, slice_of(key, key_size), slice_of(value, value_size),
                                   lease, &call, tag));
}
static inline told shim_registry_erase(cluster_registry* registry, int32_t kind, const void* begin,
                                       size_t begin_size, const void* end, size_t end_size,
                                       asked how, uint64_t tag) {
  const cluster_call call = call_of(how);
  const cluster_key_range range = range_of(kind, begin, begin_size, end, end_size);
  return tell(cluster_registry_erase(registry, &range, &call, tag));
}
static inline told shim_registry_erase_all(cluster_registry* registry, int32_t kind,
                                           const void* begin, size_t begin_size, const void* end,
                                           size_t end_size, asked how, uint64_t tag) {
  const cluster_call call = call_of(how);
  const cluster_key_range range = range_of(kind, begin, begin_size, end, end_size);
  return tell(cluster_registry_erase_all(registry, &range, &call, tag));
}
static inline told shim_registry_transact(cluster_registry* registry,
                                          const cluster_transaction* transaction, asked how,
                                          uint64_t tag) {
  const cluster_call call = call_of(how);
  return tell(cluster_registry_transact(registry, transaction, &call, tag));
}
static inline void shim_set_from(cluster_watch_options* what, uint64_t from) { what->from = from; }
static inline told shim_registry_watch(cluster_registry* registry, int32_t kind, const void* begin,
                                       size_t begin_size, const void* end, size_t end_size,
                                       cluster_watch_options what, asked how, cluster_watch** out) {
  const cluster_call call = call_of(how);
  const cluster_key_range range = range_of(kind, begin, begin_size, end, end_size);
  what.size = sizeof what;
  return tell(cluster_registry_watch(registry, &range, &what, &call, out));
}
static inline told shim_watch_next(cluster_watch* watch, uint64_t tag) {
  return tell(cluster_watch_next(watch, tag));
}
static inline told shim_registry_grant_lease(cluster_registry* registry, int64_t ttl_ms,
                                             int32_t is_kept, asked how, uint64_t tag) {
  const cluster_call call = call_of(how);
  return tell(cluster_registry_grant_lease(registry, ttl_ms, is_kept, &call, tag));
}
static inline told shim_registry_renew_lease(cluster_registry* registry, uint64_t lease, asked how,
                                             uint64_t tag) {
  const cluster_call call = call_of(how);
  return tell(cluster_registry_renew_lease(registry, lease, &call, tag));
}
static inline told shim_registry_revoke_lease(cluster_registry* registry, uint64_t lease, asked how,
                                              uint64_t tag) {
  const cluster_call call = call_of(how);
  return tell(cluster_registry_revoke_lease(registry, lease, &call, tag));
}
static inline told shim_registry_lease_loss(cluster_registry* registry, uint64_t lease,
                                            uint64_t tag) {
  return tell(cluster_registry_lease_loss(registry, lease, tag));
}
static inline told shim_registry_compact(cluster_registry* registry, uint64_t revision, asked how,
                                         uint64_t tag) {
  const cluster_call call = call_of(how);
  return tell(cluster_registry_compact(registry, revision, &call, tag));
}
static inline told shim_registry_set_namespace(cluster_registry* registry, const void* name,
                                               size_t name_size, uint64_t keys_max,
                                               uint64_t bytes_max, asked how, uint64_t tag) {
  const cluster_call call = call_of(how);
  return tell(cluster_registry_set_namespace(registry, slice_of(name, name_size), keys_max,
                                             bytes_max, &call, tag));
}

// ---- Locks and elections ----

static inline cluster_lock_options turn_of(int64_t ttl_ms, int64_t patience_ms, int32_t is_shared,
                                           asked how) {
  cluster_lock_options options = CLUSTER_LOCK_OPTIONS_INIT;
  options.ttl_ms = ttl_ms;
  options.patience_ms = patience_ms;
  options.is_shared = is_shared;
  options.space = slice_of(how.space, how.space_size);
  return options;
}
static inline told shim_registry_lock(cluster_registry* registry, const char* name, int64_t ttl_ms,
                                      int64_t patience_ms, int32_t is_shared, asked how,
                                      uint64_t tag) {
  const cluster_lock_options options = turn_of(ttl_ms, patience_ms, is_shared, how);
  return tell(cluster_registry_lock(registry, name, &options, tag));
}
static inline told shim_registry_elect(cluster_registry* registry, const char* name,
                                       const char* value, size_t value_size, int64_t ttl_ms,
                                       int64_t patience_ms, asked how, uint64_t tag) {
  const cluster_lock_options options = turn_of(ttl_ms, patience_ms, 0, how);
  return tell(cluster_registry_elect(registry, name, slice_of(value, value_size), &options, tag));
}
static inline told shim_registry_cancel(cluster_registry* registry, uint64_t tag) {
  return tell(cluster_registry_cancel(registry, tag));
}
static inline told shim_registry_leader(cluster_registry* registry, const char* name, asked how,
                                        uint64_t tag) {
  const cluster_call call = call_of(how);
  return tell(cluster_registry_leader(registry, name, &call, tag));
}
static inline told shim_fence_claim(cluster_registry* registry, const void* name, size_t name_size,
                                    uint64_t token, asked how, uint64_t tag) {
  const cluster_call call = call_of(how);
  return tell(cluster_fence_claim(registry, slice_of(name, name_size), token, &call, tag));
}
static inline told shim_fence_write(cluster_registry* registry, const void* name, size_t name_size,
                                    uint64_t token, const cluster_transaction* transaction,
                                    asked how, uint64_t tag) {
  const cluster_call call = call_of(how);
  return tell(
      cluster_fence_write(registry, slice_of(name, name_size), token, transaction, &call, tag));
}
static inline told shim_lock_loss(cluster_lock* lock, uint64_t tag) {
  return tell(cluster_lock_loss(lock, tag));
}
static inline told shim_lock_release(cluster_lock* lock, uint64_t tag) {
  return tell(cluster_lock_release(lock, tag));
}

// ---- A node ----

static inline told shim_node_open(cluster_runtime* runtime, const cluster_node_options* options,
                                  cluster_node** out) {
  return tell(cluster_node_open(runtime, options, out));
}
static inline told shim_node_read_status(cluster_node* node, uint64_t tag) {
  return tell(cluster_node_read_status(node, tag));
}
static inline told shim_node_wait(cluster_node* node, int64_t timeout_ms, uint64_t tag) {
  return tell(cluster_node_wait(node, timeout_ms, tag));
}
static inline told shim_node_watch(cluster_node* node, uint64_t tag) {
  return tell(cluster_node_watch(node, tag));
}
static inline told shim_node_stop_agent(cluster_node* node, int32_t kill_tasks, uint64_t tag) {
  return tell(cluster_node_stop_agent(node, kill_tasks, tag));
}
static inline told shim_node_launch(cluster_node* node, const cluster_task* task,
                                    int32_t ends_with_node, uint64_t tag) {
  return tell(cluster_node_launch(node, task, ends_with_node, tag));
}
static inline told shim_node_kill(cluster_node* node, const char* task, int64_t grace_ms) {
  return tell(cluster_node_kill(node, task, grace_ms));
}
static inline told shim_node_leave(cluster_node* node, asked how, uint64_t tag) {
  const cluster_call call = call_of(how);
  return tell(cluster_node_leave(node, &call, tag));
}

// ---- Shared work ----

// A cluster_piece_owner without pointers. Its texts start at offsets in the buffer that the caller
// passed.
typedef struct owned {
  uint64_t token;
  uint32_t piece;
  int32_t state;
  int32_t is_self;
  size_t member, member_size;
  size_t address, address_size;
} owned;

static inline told tell_owner(int32_t code, const cluster_piece_owner* row, const char* text,
                              owned* found) {
  if (code != CLUSTER_OK) return tell(code);
  const owned made = {row->token,
                      row->piece,
                      row->state,
                      row->is_self,
                      (size_t)(row->member - text),
                      strlen(row->member),
                      (size_t)(row->address - text),
                      strlen(row->address)};
  *found = made;
  return tell(code);
}

static inline told shim_work_open(cluster_registry* registry, const cluster_work_options* options,
                                  cluster_work** out) {
  return tell(cluster_work_open(registry, options, out));
}
static inline told shim_node_open_work(cluster_node* node, const cluster_work_options* options,
                                       cluster_work** out) {
  return tell(cluster_node_open_work(node, options, out));
}
static inline told shim_work_provide(cluster_work* work, const char* kind,
                                     const cluster_work_spec* spec, uint64_t tag) {
  return tell(cluster_work_provide(work, kind, spec, tag));
}
static inline told shim_work_declare(cluster_work* work, const char* kind,
                                     const cluster_work_spec* spec, asked how, uint64_t tag) {
  const cluster_call call = call_of(how);
  return tell(cluster_work_declare(work, kind, spec, &call, tag));
}
static inline told shim_work_answer(cluster_work* work, uint64_t piece, int32_t answer,
                                    const char* why) {
  return tell(cluster_work_answer(work, piece, answer, why));
}
static inline uint32_t shim_piece_of(const void* key, size_t key_size, uint32_t count) {
  return cluster_piece_of(slice_of(key, key_size), count);
}
static inline told shim_work_owner(cluster_work* work, const char* kind, const void* key,
                                   size_t key_size, char* text, size_t capacity, owned* found) {
  cluster_piece_owner row;
  const int32_t code =
      cluster_work_owner(work, kind, slice_of(key, key_size), &row, text, capacity);
  return tell_owner(code, &row, text, found);
}
static inline told shim_work_owner_of(cluster_work* work, const char* kind, uint32_t piece,
                                      char* text, size_t capacity, owned* found) {
  cluster_piece_owner row;
  const int32_t code = cluster_work_owner_of(work, kind, piece, &row, text, capacity);
  return tell_owner(code, &row, text, found);
}
static inline told shim_work_watch(cluster_work* work, const char* kind, uint64_t tag) {
  return tell(cluster_work_watch(work, kind, tag));
}
static inline told shim_work_copies(cluster_work* work, uint64_t tag) {
  return tell(cluster_work_copies(work, tag));
}
static inline told shim_work_read_status(cluster_work* work, const char* kind,
                                         cluster_work_status* status) {
  return tell(cluster_work_read_status(work, kind, status));
}
static inline told shim_work_leave(cluster_work* work, asked how, uint64_t tag) {
  const cluster_call call = call_of(how);
  return tell(cluster_work_leave(work, &call, tag));
}

// ---- A scheduler ----

static inline told shim_resources_take(const char* all, const char* part, char* rest,
                                       size_t capacity) {
  return tell(cluster_resources_take(all, part, rest, capacity));
}
static inline told shim_scheduler_open(cluster_runtime* runtime,
                                       const cluster_scheduler_options* options, uint64_t tag,
                                       cluster_scheduler** out) {
  return tell(cluster_scheduler_open(runtime, options, tag, out));
}
static inline told shim_scheduler_accept(cluster_scheduler* scheduler, const uint64_t* offers,
                                         size_t offer_count, const cluster_task* tasks,
                                         size_t task_count, int64_t refuse_ms) {
  return tell(
      cluster_scheduler_accept(scheduler, offers, offer_count, tasks, task_count, refuse_ms));
}
static inline told shim_scheduler_kill(cluster_scheduler* scheduler, const char* task) {
  return tell(cluster_scheduler_kill(scheduler, task));
}
static inline told shim_scheduler_reconcile(cluster_scheduler* scheduler, char** tasks,
                                            size_t task_count) {
  return tell(cluster_scheduler_reconcile(scheduler, (const char* const*)tasks, task_count));
}
static inline told shim_scheduler_acknowledge(cluster_scheduler* scheduler, const char* task,
                                              uint64_t sequence) {
  return tell(cluster_scheduler_acknowledge(scheduler, task, sequence));
}
static inline told shim_scheduler_send(cluster_scheduler* scheduler, const char* executor,
                                       const char* data, size_t size) {
  return tell(cluster_scheduler_send(scheduler, executor, slice_of(data, size)));
}
static inline told shim_scheduler_want_offers(cluster_scheduler* scheduler, int32_t wants) {
  return tell(cluster_scheduler_want_offers(scheduler, wants));
}
static inline told shim_scheduler_explain(cluster_scheduler* scheduler, uint64_t tag) {
  return tell(cluster_scheduler_explain(scheduler, tag));
}
static inline told shim_scheduler_stop(cluster_scheduler* scheduler, int32_t kill_tasks,
                                       uint64_t tag) {
  return tell(cluster_scheduler_stop(scheduler, kill_tasks, tag));
}

// ---- An executor ----

static inline told shim_executor_open(cluster_runtime* runtime, uint64_t tag,
                                      cluster_executor** out) {
  return tell(cluster_executor_open(runtime, tag, out));
}
static inline told shim_executor_update(cluster_executor* executor,
                                        const cluster_task_status* status) {
  return tell(cluster_executor_update(executor, status));
}
static inline told shim_executor_send(cluster_executor* executor, const char* data, size_t size) {
  return tell(cluster_executor_send(executor, slice_of(data, size)));
}
static inline told shim_executor_flush(cluster_executor* executor, uint64_t tag) {
  return tell(cluster_executor_flush(executor, tag));
}
static inline told shim_executor_wait(cluster_executor* executor, uint64_t tag) {
  return tell(cluster_executor_wait(executor, tag));
}
