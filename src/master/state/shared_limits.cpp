#include "master/state/shared_limits.hpp"

#include <algorithm>
#include <array>

#include "api/model/caller.hpp"
#include "api/model/uploads.hpp"
#include "master/state/access_control.hpp"
#include "master/state/teams.hpp"

namespace cluster::registry {
namespace {

constexpr auto make_limit_table() {
  using Id = SharedLimit;
  using Sizes = SizeLimitsRecord;
  using enum LimitSharing;
  constexpr RegistryLimits state;
  return std::to_array<SharedLimitRow>({
      {Id::services, "services", "services", stored, 10'000, 25, &Sizes::services},
      {Id::instances, "instances", "service instances", stored, 150'000, 25, &Sizes::instances},
      {Id::jobs, "jobs", "unfinished jobs", stored, 50'000, 25, &Sizes::jobs},
      {Id::tasks, "tasks", "unfinished tasks", stored, 1'000'000, 25, &Sizes::tasks},
      {Id::job_mib, "job_mib", "MiB of unfinished jobs", stored, 1024, 25, &Sizes::job_mib},
      {Id::frameworks, "frameworks", "registered frameworks", stored, 10'000, 25},
      {Id::secrets, "secrets", "secrets", stored, state.secrets_max, 25},
      {Id::documents, "documents", "records of schedules, services, projects, images and backups",
       stored, state.documents_max, 25},
      {Id::upload_mib, "upload_mib", "MiB of uploads", stored, total_upload_size_max >> 20, 40},
      {Id::tokens, "tokens", "valid access tokens", stored, state.tokens_max, 25},
      {Id::requests, "requests", "unanswered requests", open, 10'000, 25},
      {Id::connections, "connections", "connections of native clients", open, 20'000, 25},
      {Id::http_calls, "http_calls", "open HTTP calls and streams", open, 1000, 25},
      {Id::job_file_mib, "job_file_mib", "MiB of posted job files that wait", open, 128, 25},
      {Id::api_requests, "api_requests", "open requests to one optional API", open, 2048, 25},
      {Id::relays, "relays", "relayed connections", open, 2048, 25},
      {Id::agent_relays, "agent_relays", "relayed connections to one agent", open, 256, 50},
      {Id::webhooks, "webhooks", "undelivered calls of on_failure", open, 10'000, 25},
      {Id::ended_jobs, "ended_jobs", "ended jobs", largest_first,
       state.ended_jobs_kept * EndedJobs::weight_max},
      // `apply` reads this row, so its numbers may change only with the format.
      {Id::ended_job_mib, "ended_job_mib", "MiB of large ended jobs", largest_first, 1024, 6,
       &Sizes::job_mib},
      {Id::ended_tasks, "ended_tasks", "ended tasks", largest_first, state.ended_tasks_kept},
      {Id::audit, "audit", "entries of the audit log", largest_first, state.audit_kept},
      {Id::events, "events", "events", largest_first, state.events_kept},
      {Id::receipt_mib, "receipt_mib", "MiB of receipts for idempotency keys", largest_first,
       state.receipt_bytes_max >> 20},
      {Id::event_streams, "event_streams", "event streams of Marathon, or of Mesos", largest_first,
       1000},
      {Id::agents, "agents", "registered agents", administrators, 10'000, 0, &Sizes::agents},
      {Id::roles, "roles", "roles with a weight or quota", administrators, state.roles_max},
      {Id::grants, "grants", "grants", administrators, state.grants_max},
  });
}
constexpr auto limit_table = make_limit_table();

}  // namespace

std::span<const SharedLimitRow> shared_limits() { return limit_table; }

const SharedLimitRow& limit_row(SharedLimit limit) {
  return limit_table.at(static_cast<std::size_t>(limit));
}

ShareOwner share_owner(const ClusterState& state, const Caller& caller) {
  const AccessControl access(state);
  if (!access.has_grants() || caller.is_trusted || is_agent(caller)) return {};
  if (caller.name.empty() || caller.name == anonymous_peer)
    return {.user = "at " + caller.from.substr(0, caller.from.rfind(':'))};
  if (std::string team = team_of(state.tables(), caller); !team.empty())
    return {.team = std::move(team)};
  if (access.allows(caller, Right::permissions, {})) return {};
  return {.user = caller.workload ? caller.workload->submitter : caller.name};
}

ShareOwner share_owner(const ClusterState& state, const AccessObject& object) {
  return {.team = team_of(state.tables(), object)};
}

std::string allowance_key(const ClusterState& state, const Caller& caller) {
  if (!caller.workload) return caller.name;
  const ShareOwner owner = share_owner(state, caller);
  return "tasks of " + owner.team + " " + owner.user;
}

std::int64_t cluster_limit(const ClusterState& state, SharedLimit limit) {
  const SharedLimitRow& row = limit_row(limit);
  std::size_t chosen = 0;
  if (row.option != nullptr) chosen = documents::size_limits.find(state).or_empty().*row.option;
  if (limit == SharedLimit::ended_jobs) {
    if (const DocumentRecord* set = state.documents().get(std::string(job_history_document)))
      chosen = parse_job_history(set->value.view()).value_or(0);
  }
  return chosen == 0 ? row.standard : static_cast<std::int64_t>(chosen);
}

std::int64_t limit_for_teams(const ClusterState& state, SharedLimit limit) {
  const std::int64_t all = cluster_limit(state, limit);
  return all - all / 10;
}

std::int64_t team_share(const ClusterState& state, SharedLimit limit, const std::string& team) {
  const SharedLimitRow& row = limit_row(limit);
  for (const std::string_view key : {std::string_view(team), default_shares_key}) {
    const auto document = documents::shares.find(state, key);
    if (!document) continue;
    const auto set = document->shares.find(std::string(row.name));
    if (set != document->shares.end())
      return std::min<std::int64_t>(set->second, limit_for_teams(state, limit));
  }
  return (cluster_limit(state, limit) * row.percent + 99) / 100;
}

}  // namespace cluster::registry
