// Continues shim.h for proposals, states, and the hosts and clients of logs.
#pragma once

#include "shim.h"

static inline told shim_log_propose(cluster_log* log, const char* data, size_t size, asked how,
                                    uint64_t tag) {
  const cluster_call call = call_of(how);
  return tell(cluster_log_propose(log, slice_of(data, size), &call, tag));
}
// `data` holds all entries, one after the other.
static inline told shim_log_send_gathered(cluster_log* log, int32_t proposes, const char* data,
                                          const size_t* sizes, size_t count, asked how,
                                          uint64_t tag) {
  cluster_slice* entries = (cluster_slice*)malloc(count * sizeof *entries);
  const char* at = data;
  for (size_t i = 0; i < count; at += sizes[i++]) entries[i] = slice_of(at, sizes[i]);
  const cluster_call call = call_of(how);
  const told result = tell(proposes ? cluster_log_propose_all(log, entries, count, &call, tag)
                                    : cluster_log_append_all(log, entries, count, &call, tag));
  free(entries);
  return result;
}
static inline told shim_log_backup(cluster_log* log, const char* path, asked how, uint64_t tag) {
  const cluster_call call = call_of(how);
  return tell(cluster_log_backup(log, path, &call, tag));
}
static inline told shim_log_add_host(cluster_log* log, uint64_t id, const char* host, uint16_t port,
                                     int32_t role, asked how, uint64_t tag) {
  const cluster_call call = call_of(how);
  return tell(cluster_log_add_host(log, id, host, port, role, &call, tag));
}
static inline told shim_log_replace_member(cluster_log* log, uint64_t from, uint64_t to, asked how,
                                           uint64_t tag) {
  const cluster_call call = call_of(how);
  return tell(cluster_log_replace_member(log, from, to, &call, tag));
}
static inline told shim_log_propose_once(cluster_log* log, const void* key, size_t key_size,
                                         const char* data, size_t size, asked how, uint64_t tag) {
  const cluster_call call = call_of(how);
  return tell(
      cluster_log_propose_once(log, slice_of(key, key_size), slice_of(data, size), &call, tag));
}
static inline told shim_log_query(cluster_log* log, const char* data, size_t size, asked how,
                                  uint64_t tag) {
  const cluster_call call = call_of(how);
  return tell(cluster_log_query(log, slice_of(data, size), &call, tag));
}
static inline told shim_log_backup_local(cluster_log* log, const char* path, asked how,
                                         uint64_t tag) {
  const cluster_call call = call_of(how);
  return tell(cluster_log_backup_local(log, path, &call, tag));
}
static inline told shim_log_set_address(cluster_log* log, uint64_t id, const char* host,
                                        uint16_t port, asked how, uint64_t tag) {
  const cluster_call call = call_of(how);
  return tell(cluster_log_set_address(log, id, host, port, &call, tag));
}
static inline told shim_log_set_priority(cluster_log* log, uint32_t priority) {
  return tell(cluster_log_set_priority(log, priority));
}
static inline told shim_log_found(cluster_runtime* runtime, const cluster_log_options* options,
                                  cluster_log** out) {
  return tell(cluster_log_found(runtime, options, out));
}
static inline told shim_log_restore(cluster_runtime* runtime, const char* path,
                                    const cluster_log_options* options, cluster_log** out) {
  return tell(cluster_log_restore(runtime, path, options, out));
}
static inline told shim_log_recover(cluster_runtime* runtime, const cluster_log_options* options,
                                    cluster_log** out) {
  return tell(cluster_log_recover(runtime, options, out));
}

// ---- Hosts and clients ----

static inline told shim_log_host_open(cluster_runtime* runtime,
                                      const cluster_log_host_options* options,
                                      cluster_log_host** out) {
  return tell(cluster_log_host_open(runtime, options, out));
}
static inline told shim_log_host_open_log(cluster_log_host* host, uint64_t log,
                                          const cluster_log_options* options, cluster_log** out) {
  return tell(cluster_log_host_open_log(host, log, options, out));
}
static inline told shim_log_host_found_log(cluster_log_host* host, uint64_t log,
                                           const cluster_log_options* options, cluster_log** out) {
  return tell(cluster_log_host_found_log(host, log, options, out));
}
static inline told shim_log_host_restore_log(cluster_log_host* host, uint64_t log, const char* path,
                                             const cluster_log_options* options,
                                             cluster_log** out) {
  return tell(cluster_log_host_restore_log(host, log, path, options, out));
}
static inline told shim_log_host_recover_log(cluster_log_host* host, uint64_t log,
                                             const cluster_log_options* options,
                                             cluster_log** out) {
  return tell(cluster_log_host_recover_log(host, log, options, out));
}
static inline told shim_log_host_remove_log(cluster_log_host* host, uint64_t log) {
  return tell(cluster_log_host_remove_log(host, log));
}
static inline told shim_log_host_logs(cluster_log_host* host, uint64_t tag) {
  return tell(cluster_log_host_logs(host, tag));
}
static inline told shim_log_client_open(cluster_runtime* runtime,
                                        const cluster_log_client_options* options,
                                        cluster_log_client** out) {
  return tell(cluster_log_client_open(runtime, options, out));
}
static inline told shim_log_client_propose(cluster_log_client* client, const char* data,
                                           size_t size, asked how, uint64_t tag) {
  const cluster_call call = call_of(how);
  return tell(cluster_log_client_propose(client, slice_of(data, size), &call, tag));
}
static inline told shim_log_client_propose_once(cluster_log_client* client, const void* key,
                                                size_t key_size, const char* data, size_t size,
                                                asked how, uint64_t tag) {
  const cluster_call call = call_of(how);
  return tell(cluster_log_client_propose_once(client, slice_of(key, key_size), slice_of(data, size),
                                              &call, tag));
}
static inline told shim_log_client_query(cluster_log_client* client, const char* data, size_t size,
                                         asked how, uint64_t tag) {
  const cluster_call call = call_of(how);
  return tell(cluster_log_client_query(client, slice_of(data, size), &call, tag));
}
static inline told shim_log_client_append(cluster_log_client* client, const char* data, size_t size,
                                          asked how, uint64_t tag) {
  const cluster_call call = call_of(how);
  return tell(cluster_log_client_append(client, slice_of(data, size), &call, tag));
}
static inline told shim_log_client_read(cluster_log_client* client, uint64_t from, uint64_t to,
                                        size_t bytes_max, asked how, uint64_t tag) {
  const cluster_call call = call_of(how);
  return tell(cluster_log_client_read(client, from, to, bytes_max, &call, tag));
}
static inline told shim_log_client_catch_up(cluster_log_client* client, asked how, uint64_t tag) {
  const cluster_call call = call_of(how);
  return tell(cluster_log_client_catch_up(client, &call, tag));
}

// ---- States ----

static inline told shim_state_write(cluster_state_writer* writer, const char* data, size_t size) {
  return tell(cluster_state_write(writer, slice_of(data, size)));
}
static inline told shim_state_read(cluster_state_reader* reader, char* to, size_t capacity,
                                   size_t* count) {
  return tell(cluster_state_read(reader, to, capacity, count));
}
static inline told shim_session_list_add(cluster_session_list* list, const char* key,
                                         size_t key_size, const char* value, size_t size) {
  return tell(cluster_session_list_add(list, slice_of(key, key_size), slice_of(value, size)));
}

// state_bridge.go defines these. Go has no `const`, but accepts it behind a typedef.
typedef const cluster_entry given_entry;
typedef const cluster_checkpoint given_checkpoint;
typedef const char given_char;
int32_t libclusterApply(void*, given_entry*, int64_t, cluster_slice*);
int32_t libclusterBeginSnapshot(void*, void**);
int32_t libclusterWriteSnapshot(void*, void*, cluster_state_writer*);
void libclusterReleaseSnapshot(void*, void*);
int32_t libclusterRestore(void*, cluster_state_reader*);
int32_t libclusterCheckpoint(void*, cluster_checkpoint*);
int32_t libclusterCommit(void*, given_checkpoint*);
int32_t libclusterSync(void*);
int32_t libclusterAnswerQuery(void*, cluster_slice, cluster_slice*);
int32_t libclusterEstimateStateBytes(void*, uint64_t*);
int32_t libclusterDiscardOutdatedState(void*);
int32_t libclusterLinkFiles(void*, given_char*);
int32_t libclusterAdoptFiles(void*, given_char*);
int32_t libclusterPutSession(void*, cluster_slice, cluster_slice);
int32_t libclusterLoadSessions(void*, cluster_session_list*);

static inline void shim_state_init(cluster_state* state, void* context, int32_t is_durable) {
  state->size = sizeof *state;
  state->context = context;
  state->apply_timed = libclusterApply;
  state->begin_snapshot = libclusterBeginSnapshot;
  state->write_snapshot = libclusterWriteSnapshot;
  state->release_snapshot = libclusterReleaseSnapshot;
  state->restore = libclusterRestore;
  state->checkpoint = is_durable ? libclusterCheckpoint : NULL;
  state->commit = is_durable ? libclusterCommit : NULL;
  state->sync = is_durable ? libclusterSync : NULL;
}
