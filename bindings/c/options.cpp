#include "bindings/c/options.hpp"

namespace cluster::c {
namespace {

Result<LogOptions> limits_of(const cluster_log_options& given) {
  if (given.request_timeout_ms < 0 || given.election_timeout_ms < 0 ||
      given.heartbeat_interval_ms < 0 || given.state_stall_timeout_ms < 0 ||
      given.disk_stall_timeout_ms < 0) {
    return Error{Errc::invalid_argument, "a time in cluster_log_options is below 0"};
  }
  LogOptions options;
  options.lease_reads = given.lease_reads != 0;
  set_given(options.request_timeout, given.request_timeout_ms);
  set_given(options.election_timeout, given.election_timeout_ms);
  set_given(options.heartbeat_interval, given.heartbeat_interval_ms);
  set_given(options.entry_size_max, given.entry_size_max);
  set_given(options.queue_bytes_max, given.queue_bytes_max);
  set_given(options.store_bytes_max, given.store_bytes_max);
  set_given(options.snapshots.after_bytes, given.snapshot_after_bytes);
  set_given(options.snapshots.after_entries, given.snapshot_after_entries);
  set_given(options.snapshots.keep_bytes, given.snapshot_keep_bytes);
  set_given(options.state_stall_timeout, given.state_stall_timeout_ms);
  set_given(options.disk_stall_timeout, given.disk_stall_timeout_ms);
  set_given_or_off(options.catch_up_bytes_per_second, given.catch_up_bytes_per_second);
  set_given_or_off(options.scrub_bytes_per_second, given.scrub_bytes_per_second);
  set_given_or_off(options.clock_drift_permille_max, given.clock_drift_permille_max);
  set_given(options.compress_min, given.compress_min);
  set_given(options.reserved_bytes, given.reserved_bytes);
  if (given.free_bytes_min != 0 || given.has_free_bytes_min != 0) {
    options.free_bytes_min = given.free_bytes_min;
  }
  return options;
}

}  // namespace

Result<std::vector<Peer>> taken_peers(const cluster_member* given, std::size_t count,
                                      const char* name) {
  std::vector<Peer> peers;
  for (std::size_t i = 0; i < count; ++i) {
    if (given == nullptr) return Error{Errc::invalid_argument, std::string(name) + " is NULL"};
    peers.push_back({NodeId(given[i].id), {text(given[i].host), given[i].port}});
  }
  return peers;
}

Result<LogOptions> taken_log_limits(const cluster_log_options* given) {
  auto known = taken(given, cluster_log_options CLUSTER_LOG_OPTIONS_INIT, "cluster_log_options");
  if (!known) return std::move(known).error();
  return limits_of(*known);
}

Result<LogOptions> taken_log_options(const cluster_log_options* given, LogOwner owner) {
  if (given == nullptr) return Error{Errc::invalid_argument, "the log's options are NULL"};
  auto known = taken(given, cluster_log_options CLUSTER_LOG_OPTIONS_INIT, "cluster_log_options");
  if (!known) return std::move(known).error();
  if (known->state != nullptr && (owner == LogOwner::registry || known->has_state_machine != 0)) {
    return Error{Errc::invalid_argument,
                 "cluster_log_options.state must be NULL for a registry and with a state machine"};
  }
  if (owner != LogOwner::log_host && text(known->directory).empty()) {
    return Error{Errc::invalid_argument,
                 "cluster_log_options.directory is not set; name one for this replica alone"};
  }
  auto members = taken_peers(known->members, known->member_count, "cluster_log_options.members");
  if (!members) return std::move(members).error();
  auto addresses =
      taken_peers(known->addresses, known->address_count, "cluster_log_options.addresses");
  if (!addresses) return std::move(addresses).error();
  auto options = limits_of(*known);
  if (!options) return options;
  options->directory = text(known->directory);
  options->cluster = ClusterUid(known->cluster);
  options->self = NodeId(known->self);
  options->members = *std::move(members);
  options->addresses = *std::move(addresses);
  if (known->priority != 0 || known->has_priority != 0) options->priority = known->priority;
  options->label = text(known->label);
  options->entry_times = known->entry_times != 0;
  options->join = text(known->join);
  options->listen = {text(known->listen_host), known->listen_port};
  return options;
}

}  // namespace cluster::c
