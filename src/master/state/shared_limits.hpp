// The table of all limits that teams have in common, and the size of their shares (ADR 0099).
#pragma once

#include <compare>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "api/model/access.hpp"
#include "api/model/size_limits.hpp"
#include "cluster/client/limits.hpp"
#include "master/state/cluster_state.hpp"

namespace cluster::registry {

// The values are the positions in the table. Only the names are stored.
enum class SharedLimit : std::uint8_t {
  services,
  instances,
  jobs,
  tasks,
  job_mib,
  frameworks,
  secrets,
  documents,
  upload_mib,
  tokens,
  requests,
  connections,
  http_calls,
  job_file_mib,
  api_requests,
  relays,
  agent_relays,
  webhooks,
  ended_jobs,
  ended_job_mib,
  ended_tasks,
  audit,
  events,
  receipt_mib,
  event_streams,
  agents,
  roles,
  grants,
};

struct SharedLimitRow {
  SharedLimit id;
  std::string_view name;
  std::string_view description;
  LimitSharing sharing;
  std::int64_t standard;     // The cluster's limit, unless `option` changes it.
  std::int64_t percent = 0;  // A team's default share.
  std::uint32_t SizeLimitsRecord::*option = nullptr;

  constexpr bool has_shares() const { return percent > 0; }
  // Usage is counted in bytes where limits and shares are in MiB.
  constexpr std::int64_t unit() const { return name.ends_with("_mib") ? 1 << 20 : 1; }
};

std::span<const SharedLimitRow> shared_limits();
const SharedLimitRow& limit_row(SharedLimit);

// Without a team or user, it stands for administrators and the cluster itself, who need no share.
struct ShareOwner {
  std::string team{};  // The team's role.
  std::string user{};  // A caller who is in no team.

  bool needs_share() const { return !team.empty() || !user.empty(); }
  friend auto operator<=>(const ShareOwner&, const ShareOwner&) = default;
};
ShareOwner share_owner(const ClusterState&, const Caller& identified);
ShareOwner share_owner(const ClusterState&, const AccessObject&);

// Returns the key for an allowance that each user has. A team can start any number of tasks, so
// these count as one user.
std::string allowance_key(const ClusterState&, const Caller& identified);

std::int64_t cluster_limit(const ClusterState&, SharedLimit);
// Returns the cluster's limit without the administrators' reserve.
std::int64_t limit_for_teams(const ClusterState&, SharedLimit);
// Returns the default share if `team`, a role, is empty.
std::int64_t team_share(const ClusterState&, SharedLimit, const std::string& team);

}  // namespace cluster::registry
