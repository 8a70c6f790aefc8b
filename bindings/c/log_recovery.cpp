// Founds a log, backs it up, and brings it back.
#include <utility>

#include "bindings/c/log.hpp"

using namespace cluster;
using namespace cluster::c;

int32_t cluster_log_found(cluster_runtime* runtime, const cluster_log_options* given,
                          cluster_log** out) {
  if (auto code = refusal_of(runtime)) return code;
  return open_log(*runtime, given, LogOwner::program, out, [&](LogOptions options) {
    return Log::found(*runtime->runtime, std::move(options));
  });
}

int32_t cluster_log_restore(cluster_runtime* runtime, const char* path,
                            const cluster_log_options* given, cluster_log** out) {
  if (auto code = refusal_of(runtime)) return code;
  return open_log(*runtime, given, LogOwner::program, out, [&](LogOptions options) {
    return Log::restore(*runtime->runtime, text(path), std::move(options));
  });
}

int32_t cluster_log_recover(cluster_runtime* runtime, const cluster_log_options* given,
                            cluster_log** out) {
  if (auto code = refusal_of(runtime)) return code;
  return open_log(*runtime, given, LogOwner::program, out, [&](LogOptions options) {
    return Log::recover(*runtime->runtime, std::move(options));
  });
}

int32_t cluster_log_backup(cluster_log* log, const char* path, const cluster_call* given,
                           uint64_t tag) {
  if (auto code = refusal_of(log)) return code;
  auto call = taken_call(given);
  if (!call) return refuse(call.error());
  return answer_number(log->queue, tag, log->log->backup(text(path), call->call));
}

int32_t cluster_log_backup_local(cluster_log* log, const char* path, const cluster_call* given,
                                 uint64_t tag) {
  if (auto code = refusal_of(log)) return code;
  auto call = taken_call(given);
  if (!call) return refuse(call.error());
  return answer_number(log->queue, tag, log->log->backup_local(text(path), call->call));
}
