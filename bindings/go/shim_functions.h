// Continues shim.h for a program's own functions.
#pragma once

#include "shim.h"

static inline told shim_functions_open(cluster_work* work, int64_t slots, const char* resources,
                                       uint64_t memory_max, cluster_functions** out) {
  cluster_functions_options options = CLUSTER_FUNCTIONS_OPTIONS_INIT;
  options.slots = slots;
  options.resources = resources;
  options.memory_max = memory_max;
  return tell(cluster_functions_open(work, &options, out));
}
static inline told shim_functions_submit(cluster_functions* functions,
                                         const cluster_submission* call,
                                         const cluster_argument* arguments, size_t count,
                                         uint64_t tag) {
  return tell(cluster_functions_submit(functions, call, arguments, count, &tag));
}
static inline told shim_functions_put(cluster_functions* functions, const char* data, size_t size,
                                      uint64_t tag) {
  const cluster_slice value = slice_of(data, size);
  return tell(cluster_functions_put(functions, &value, 1, &tag));
}
static inline told shim_functions_get(cluster_functions* functions, uint64_t future,
                                      int64_t timeout_ms, cluster_value* out) {
  return tell(cluster_functions_get(functions, future, timeout_ms, out));
}
static inline told shim_functions_watch(cluster_functions* functions, uint64_t future,
                                        uint64_t tag) {
  return tell(cluster_functions_watch(functions, future, tag));
}
static inline told shim_functions_cancel(cluster_functions* functions, uint64_t future) {
  cluster_functions_cancel(functions, future);
  return tell(CLUSTER_OK);
}
static inline told shim_functions_check_wait(cluster_functions* functions, uint64_t future,
                                             cluster_run* run) {
  return tell(cluster_functions_check_wait(functions, future, run));
}
static inline told shim_functions_release(cluster_functions* functions, uint64_t future) {
  cluster_functions_release(functions, &future, 1);
  return tell(CLUSTER_OK);
}
static inline told shim_functions_forget(cluster_functions* functions, const char* prefix,
                                         size_t size, uint64_t tag) {
  return tell(cluster_functions_forget(functions, slice_of(prefix, size), tag));
}
static inline told shim_functions_trace(cluster_functions* functions, uint64_t tag) {
  return tell(cluster_functions_trace(functions, tag));
}

static inline told shim_run_return(cluster_run* run, const char* data, size_t size) {
  return tell(cluster_run_return(run, slice_of(data, size)));
}
static inline told shim_run_set_state(cluster_run* run, const char* data, size_t size) {
  return tell(cluster_run_set_state(run, slice_of(data, size)));
}

// functions_run.go and functions_actors.go define these.
typedef const cluster_slice given_slice;
int32_t libclusterRunFunction(void*, cluster_run*, given_slice*, size_t);
void libclusterForgetActor(void*, cluster_slice);

static inline told shim_functions_define(cluster_functions* functions, const char* name,
                                         const char* types, void* context) {
  return tell(cluster_functions_define(functions, name, types, libclusterRunFunction, context));
}
static inline told shim_functions_open_actors(cluster_functions* functions, const char* name,
                                              const char* types, uint32_t count, int32_t is_unsaved,
                                              void* context) {
  cluster_actor_type type = CLUSTER_ACTOR_TYPE_INIT;
  type.name = name;
  type.types = types;
  type.count = count;
  type.is_unsaved = is_unsaved;
  type.function = libclusterRunFunction;
  type.context = context;
  type.forget = is_unsaved ? libclusterForgetActor : NULL;
  return tell(cluster_functions_open_actors(functions, &type));
}
