#include "cluster/open_runtime.hpp"

#include "bindings/c/connections.hpp"
#include "bindings/c/enrollment.hpp"
#include "bindings/c/handles.hpp"
#include "bindings/c/log_lines.hpp"
#include "cluster/secret.hpp"
#include "cluster/workload_identity.hpp"

using namespace cluster;
using namespace cluster::c;

namespace {

Result<Security> security_of(const cluster_runtime_options& options, cluster_runtime& runtime) {
  const CertificateFiles files{text(options.certificate), text(options.key),
                               text(options.authorities)};
  const bool has_any = !files.chain.empty() || !files.key.empty() || !files.authorities.empty();
  const bool has_all = !files.chain.empty() && !files.key.empty() && !files.authorities.empty();
  if (options.insecure != 0 && has_any) {
    return Error{Errc::invalid_argument, "certificates are named and `insecure` too; choose one"};
  }
  const bool has_credentials = options.credentials != nullptr;
  runtime.is_managed = options.managed != 0 || has_credentials;
  if (runtime.is_managed && (has_any || options.insecure != 0)) {
    return Error{
        Errc::invalid_argument,
        "`managed` and `credentials` replace certificate files and `insecure`; choose one"};
  }
  if (options.secret != nullptr) {
    if (runtime.is_managed || has_any || options.insecure != 0) {
      return Error{Errc::invalid_argument,
                   "`secret` replaces certificate files, `managed`, `credentials` and `insecure`; "
                   "choose one"};
    }
    auto tls = tls_from_secret(options.secret);
    if (!tls) return std::move(tls).error();
    return Security(*std::move(tls));
  }
  if (has_credentials) {
    auto credentials = Credentials::open(options.credentials);
    if (!credentials) return std::move(credentials).error();
    return Security(runtime.credentials.emplace(*std::move(credentials)).tls());
  }
  if (runtime.is_managed) return Security();
  if (options.insecure != 0) return Security(Insecure{});
  const bool has_only_ca = has_any && files.chain.empty() && files.key.empty();
  if (has_all || has_only_ca) return Security(Tls{certificate_files(files)});
  if (!has_any) {
    const auto identity = find_workload_identity();
    if (!identity && identity.error().code != Errc::not_found) return identity.error();
    if (identity) return Security();  // A client without masters chooses the task's CA.
  }
  return Error{Errc::invalid_argument,
               has_any
                   ? "name all three of certificate, key and authorities"
                   : "say how connections are secured: give a `secret` (is CLUSTER_SECRET set?), "
                     "name certificate, key and authorities, "
                     "set `managed` or `credentials` for the cluster's own CA, "
                     "or set `insecure` for plain text"};
}

}  // namespace

uint32_t cluster_abi_version(void) { return CLUSTER_ABI_VERSION; }

const char* cluster_error_name(int32_t error) {
  if (error < 0 || error > static_cast<int32_t>(errc_last)) return "unknown error";
  return to_string(static_cast<Errc>(error)).data();  // The names are literals, so they end with 0.
}

const char* cluster_error_text(void) { return error_text().c_str(); }

const char* cluster_error_reason(void) {
  return error_reason().empty() ? nullptr : error_reason().c_str();
}

const char* cluster_event_reason(const cluster_event* event) {
  if (event == nullptr || event->error == CLUSTER_OK || event->items == nullptr) return nullptr;
  const char* reason = static_cast<const char*>(event->items) + event->item_count + 1;
  return *reason == '\0' ? nullptr : reason;
}

int32_t cluster_queue_open(const cluster_queue_options* given, cluster_queue** out) {
  if (out == nullptr) return refuse(Errc::invalid_argument, "`out` is NULL");
  auto options =
      taken(given, cluster_queue_options CLUSTER_QUEUE_OPTIONS_INIT, "cluster_queue_options");
  if (!options) return refuse(options.error());
  auto queue = Queue::open(options->bytes_max);
  if (!queue) return refuse(queue.error());
  *out = new cluster_queue{*std::move(queue)};
  return CLUSTER_OK;
}

void cluster_queue_close(cluster_queue* queue) {
  if (!is_usable(queue)) return;
  queue->queue->close();
  delete queue;
}

void cluster_queue_post(cluster_queue* queue, uint64_t tag) {
  if (is_usable(queue)) queue->queue->push(event_of(tag, CLUSTER_EVENT_DONE));
}

int cluster_queue_descriptor(cluster_queue* queue) {
  return is_usable(queue) ? queue->queue->descriptor() : -1;
}

int cluster_queue_next(cluster_queue* queue, cluster_event* events, size_t event_size,
                       size_t capacity, int64_t timeout_ms) {
  if (!is_usable(queue)) return -1;
  if (events == nullptr || capacity == 0 || capacity > INT32_MAX || event_size < 8) {
    refuse(Errc::invalid_argument, "there is no room for an event, or its size is not given");
    return -1;
  }
  return queue->queue->next(events, event_size, capacity, timeout_ms);
}

int32_t cluster_runtime_open(const cluster_runtime_options* given, cluster_runtime** out) {
  if (out == nullptr) return refuse(Errc::invalid_argument, "`out` is NULL");
  auto options =
      taken(given, cluster_runtime_options CLUSTER_RUNTIME_OPTIONS_INIT, "cluster_runtime_options");
  if (!options) return refuse(options.error());
  if (options->queue == nullptr) {
    return refuse(Errc::invalid_argument, "cluster_runtime_options.queue is NULL; open one first");
  }
  if (auto code = refusal_of(options->queue)) return code;
  auto handle = std::make_unique<cluster_runtime>();
  auto security = security_of(*options, *handle);
  if (!security) return refuse(security.error());
  RuntimeOptions runtime;
  runtime.security = *std::move(security);
  if (options->workers_max != 0) runtime.workers_max = options->workers_max;
  if (options->log_level < 0 || options->log_level > CLUSTER_LEVEL_ERROR) {
    return refuse(Errc::invalid_argument, "cluster_runtime_options.log_level is " +
                                              std::to_string(options->log_level) +
                                              "; take one of CLUSTER_LEVEL_*, or 0");
  }
  if (options->log_level != 0) {
    handle->log_sink = std::make_unique<QueueSink>(options->queue->queue, options->log_tag);
    runtime.log_sink = handle->log_sink.get();
    runtime.log_level = static_cast<LogLevel>(options->log_level - CLUSTER_LEVEL_DEBUG);
  }
  if (auto set = set_connections(*handle, *options); !set) return refuse(set.error());
  runtime.connections = handle->connections;
  auto opened = open_runtime(std::move(runtime));
  if (!opened) return refuse(opened.error());
  handle->queue = options->queue->queue;
  if (handle->is_managed) handle->enrollments = std::make_shared<EnrollmentStops>();
  handle->runtime = &handle->own.emplace(*std::move(opened));
  *out = handle.release();
  return CLUSTER_OK;
}

void cluster_runtime_close(cluster_runtime* runtime) {
  if (!is_usable(runtime)) return;
  end_dials(*runtime);
  delete runtime;
}

int32_t cluster_make_secret(char** out) {
  const auto secret = make_secret();
  return secret ? give_new_text(*secret, out) : refuse(secret.error());
}
