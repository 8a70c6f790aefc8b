// The stored limits for the size of a cluster, and the teams' shares of limits.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "api/model/document_kind.hpp"
#include "cluster/fields.hpp"

namespace cluster {

// Has the members of `ClusterSizeLimits`. 0: the default applies.
struct SizeLimitsRecord {
  std::uint32_t agents = 0;
  std::uint32_t services = 0;
  std::uint32_t instances = 0;
  std::uint32_t jobs = 0;
  std::uint32_t tasks = 0;
  std::uint32_t job_mib = 0;
  std::map<std::string, std::string> newer{};
  CLUSTER_FIELDS(agents, services, instances, jobs, tasks, job_mib)
  friend bool operator==(const SizeLimitsRecord&, const SizeLimitsRecord&) = default;
};

std::string to_json(const SizeLimitsRecord&);
Result<SizeLimitsRecord> parse_size_limits(std::string_view json);

// The key of this document is a team's role, or `default_shares_key`.
struct SharesRecord {
  std::map<std::string, std::uint32_t> shares{};  // By the limit's name.
  std::map<std::string, std::string> newer{};
  CLUSTER_FIELDS(shares)
  friend bool operator==(const SharesRecord&, const SharesRecord&) = default;
};
inline constexpr std::string_view default_shares_key = "*";

std::string to_json(const SharesRecord&);
Result<SharesRecord> parse_shares_record(std::string_view json);

namespace documents {
inline constexpr DocumentKind<SharesRecord> shares{
    .prefix = "shares/", .decode = parse_shares_record, .encode = to_json};
inline constexpr DocumentKind<SizeLimitsRecord> size_limits{
    .prefix = "settings/size-limits", .decode = parse_size_limits, .encode = to_json};
}  // namespace documents

}  // namespace cluster
