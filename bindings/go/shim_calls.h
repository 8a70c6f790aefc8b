// The functions for calls between copies, in the form of shim.h.
#pragma once

#include "shim.h"

// Calls the member `name`, or with `is_kind` the owner of the key in the kind `name`. With `opened`
// it opens a call with streams, and `tag` is not used.
static inline told shim_work_request(cluster_work* work, const char* name, int32_t is_kind,
                                     const char* key, size_t key_size, const char* handler,
                                     const char* body, size_t body_size, int64_t timeout_ms,
                                     uint64_t tag, uint64_t* opened) {
  cluster_request request = CLUSTER_REQUEST_INIT;
  request.member = is_kind ? NULL : name;
  request.kind = is_kind ? name : NULL;
  request.key = slice_of(key, key_size);
  request.handler = handler;
  request.body = slice_of(body, body_size);
  request.timeout_ms = timeout_ms;
  if (opened != NULL) return tell(cluster_work_open_call(work, &request, opened));
  return tell(cluster_work_call(work, &request, tag));
}
static inline told shim_work_cancel(cluster_work* work, uint64_t tag) {
  cluster_work_cancel(work, tag);
  return tell(CLUSTER_OK);
}
static inline told shim_work_close_call(cluster_work* work, uint64_t call) {
  cluster_work_close_call(work, call);
  return tell(CLUSTER_OK);
}
static inline told shim_work_finish(cluster_work* work, uint64_t call) {
  return tell(cluster_work_finish(work, call));
}
static inline told shim_work_response(cluster_work* work, uint64_t call, uint64_t tag) {
  return tell(cluster_work_response(work, call, tag));
}

static inline told shim_work_serve(cluster_work* work, const char* handler, uint64_t tag) {
  return tell(cluster_work_serve(work, handler, tag));
}
static inline told shim_work_respond(cluster_work* work, uint64_t call, const char* data,
                                     size_t size) {
  return tell(cluster_work_respond(work, call, slice_of(data, size)));
}
static inline told shim_work_fail(cluster_work* work, uint64_t call, int32_t error,
                                  const char* why) {
  return tell(cluster_work_fail(work, call, error, why));
}

static inline told shim_work_write(cluster_work* work, uint64_t call, const char* data, size_t size,
                                   uint64_t tag) {
  return tell(cluster_work_write(work, call, slice_of(data, size), tag));
}
static inline told shim_work_read(cluster_work* work, uint64_t call, uint64_t tag) {
  return tell(cluster_work_read(work, call, tag));
}
