#include "bindings/c/options.hpp"

namespace cluster::c {
namespace {

Result<LogOptions> limits_of(const cluster_log_options& given) {
  if (given.request_timeout_ms < 0 || given.election_timeout_ms < 0 ||
      given.heartbeat_interval_ms < 0) {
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
  return options;
}

}  // namespace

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
  if (known->members == nullptr && known->member_count > 0) {
    return Error{Errc::invalid_argument, "cluster_log_options.members is NULL"};
  }
  auto options = limits_of(*known);
  if (!options) return options;
  options->directory = text(known->directory);
  options->cluster = ClusterUid(known->cluster);
  options->self = NodeId(known->self);
  for (std::size_t i = 0; i < known->member_count; ++i) {
    const cluster_member& member = known->members[i];
    options->members.push_back({NodeId(member.id), {text(member.host), member.port}});
  }
  options->join = text(known->join);
  options->listen = {text(known->listen_host), known->listen_port};
  return options;
}

}  // namespace cluster::c
