// Many logs in one process.
#include "cluster/log_host.hpp"

#include "bindings/c/log.hpp"

using namespace cluster;
using namespace cluster::c;

struct cluster_log_host {
  std::shared_ptr<Queue> queue;
  cluster_runtime runtime;  // What its logs need of the handle, which may be closed first.
  LogHost host;
};

int32_t cluster_log_host_open(cluster_runtime* runtime, const cluster_log_host_options* given,
                              cluster_log_host** out) {
  if (out == nullptr) return refuse(Errc::invalid_argument, "`out` is NULL");
  if (auto code = refusal_of(runtime)) return code;
  auto known = taken(given, cluster_log_host_options CLUSTER_LOG_HOST_OPTIONS_INIT,
                     "cluster_log_host_options");
  if (!known) return refuse(known.error());
  if (known->silence_max_ms < 0 || known->beat_interval_ms < 0) {
    return refuse(Errc::invalid_argument, "a time in cluster_log_host_options is below 0");
  }
  LogHostOptions options{.directory = text(known->directory),
                         .cluster = ClusterUid(known->cluster),
                         .self = NodeId(known->self),
                         .balance_leaders = known->keep_leaders == 0};
  if (known->listen != nullptr) {
    auto listen = parse_endpoint(known->listen);
    if (!listen) return refuse(listen.error().code, "listen: " + listen.error().context);
    options.listen = *std::move(listen);
  }
  set_given(options.silence_max, known->silence_max_ms);
  set_given(options.beat_interval, known->beat_interval_ms);
  set_given(options.store_bytes_max, known->store_bytes_max);
  set_given_or_off(options.transfers_max, known->transfers_max);
  set_given_or_off(options.transfer_bytes_per_second, known->transfer_bytes_per_second);
  auto addresses =
      taken_peers(known->addresses, known->address_count, "cluster_log_host_options.addresses");
  if (!addresses) return refuse(addresses.error());
  options.addresses = *std::move(addresses);
  auto host = LogHost::open(*runtime->runtime, std::move(options));
  if (!host) return refuse(host.error());
  *out = new cluster_log_host{runtime->queue,
                              {.queue = runtime->queue, .own = {}, .node = runtime->node},
                              *std::move(host)};
  return CLUSTER_OK;
}

void cluster_log_host_close(cluster_log_host* host) {
  if (is_usable(host)) delete host;
}

int32_t cluster_log_host_open_log(cluster_log_host* host, uint64_t log,
                                  const cluster_log_options* given, cluster_log** out) {
  if (auto code = refusal_of(host)) return code;
  return open_log(host->runtime, given, LogOwner::log_host, out, [&](LogOptions options) {
    return host->host.open_log(LogId(log), std::move(options));
  });
}

int32_t cluster_log_host_found_log(cluster_log_host* host, uint64_t log,
                                   const cluster_log_options* given, cluster_log** out) {
  if (auto code = refusal_of(host)) return code;
  return open_log(host->runtime, given, LogOwner::log_host, out, [&](LogOptions options) {
    return host->host.found_log(LogId(log), std::move(options));
  });
}

int32_t cluster_log_host_restore_log(cluster_log_host* host, uint64_t log, const char* path,
                                     const cluster_log_options* given, cluster_log** out) {
  if (auto code = refusal_of(host)) return code;
  return open_log(host->runtime, given, LogOwner::log_host, out, [&](LogOptions options) {
    return host->host.restore_log(LogId(log), text(path), std::move(options));
  });
}

int32_t cluster_log_host_recover_log(cluster_log_host* host, uint64_t log,
                                     const cluster_log_options* given, cluster_log** out) {
  if (auto code = refusal_of(host)) return code;
  return open_log(host->runtime, given, LogOwner::log_host, out, [&](LogOptions options) {
    return host->host.recover_log(LogId(log), std::move(options));
  });
}

int32_t cluster_log_host_remove_log(cluster_log_host* host, uint64_t log) {
  if (auto code = refusal_of(host)) return code;
  auto removed = host->host.remove_log(LogId(log));
  return removed ? CLUSTER_OK : refuse(removed.error());
}

int32_t cluster_log_host_logs(cluster_log_host* host, uint64_t tag) {
  if (auto code = refusal_of(host)) return code;
  auto ids = std::make_shared<std::vector<std::uint64_t>>();
  for (LogId id : host->host.logs()) ids->push_back(id.value());
  Pending pending = event_of(tag, CLUSTER_EVENT_DONE);
  set_items(pending, ids, *ids);
  host->queue->push(std::move(pending));
  return CLUSTER_OK;
}

uint64_t cluster_log_host_self(cluster_log_host* host) {
  return is_usable(host) ? host->host.self().value() : 0;
}

size_t cluster_log_host_endpoint(cluster_log_host* host, char* to, size_t capacity) {
  return is_usable(host) ? give_text(to_string(host->host.endpoint()), to, capacity) : 0;
}

size_t cluster_log_host_metrics(cluster_log_host* host, char* to, size_t capacity) {
  return is_usable(host) ? give_text(to_prometheus(host->host.metrics()), to, capacity) : 0;
}
