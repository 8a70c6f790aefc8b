#include "client/doctor/limit_findings.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <string>
#include <utility>

#include "api/wire/limit_messages.hpp"

namespace cluster::calls {
namespace {

std::string holder_of_share(const ShareUsage& share) {
  return share.team.empty() ? "User " + share.user : "Team " + share.team;
}

void look_at_cluster_limit(const LimitInfo& limit, std::vector<ShareUsage> shares,
                           std::vector<Finding>& findings) {
  constexpr std::size_t users_named_max = 3;
  const std::uint64_t used = limit.used.value_or(0);
  if (limit.sharing == LimitSharing::largest_first || used * 10 < limit.limit * 8) return;
  std::erase_if(shares, [&](const ShareUsage& one) {
    return one.limit != limit.name || one.used.value_or(0) == 0;
  });
  std::ranges::stable_sort(shares, std::greater(), &ShareUsage::used);
  shares.resize(std::min(shares.size(), users_named_max));
  Finding finding{.severity = shares.empty() ? FindingSeverity::advice : FindingSeverity::soon,
                  .what = fmt::format("The cluster uses {} of {} for the limit {} ({}).", used,
                                      limit.limit, limit.name, limit.description)};
  for (const ShareUsage& one : shares)
    finding.what += fmt::format(" {} uses {}.", holder_of_share(one), one.used.value_or(0));
  finding.todo.emplace_back("Remove what is not needed; `cluster limits` lists the usage.");
  findings.push_back(std::move(finding));
}

void look_at_team_share(const ShareUsage& share, std::vector<Finding>& findings) {
  const std::uint64_t used = share.used.value_or(0);
  if (used * 10 < share.share * 9) return;
  findings.push_back(
      {.severity = FindingSeverity::soon,
       .what = fmt::format("{} uses {} of its share of {} for the limit {}.",
                           holder_of_share(share), used, share.share, share.limit),
       .todo = {"Existing work continues, but growth beyond the share is refused. Remove or close "
                "what is not needed.",
                fmt::format("Or an administrator raises it: `cluster limits set {}=NUMBER{}`.",
                            share.limit, share.team.empty() ? "" : " --team " + share.team)}});
}

}  // namespace

Op<std::vector<Finding>> check_shared_limits(Call call) {
  std::vector<Finding> findings;
  const wire::GetLimits query;
  const auto list = co_await call.ask<LimitList>(query);
  if (!list) co_return list.error();
  for (const LimitInfo& limit : list->limits) look_at_cluster_limit(limit, list->shares, findings);
  for (const ShareUsage& share : list->shares) {
    const auto limit = std::ranges::find(list->limits, share.limit, &LimitInfo::name);
    if (limit != list->limits.end() && limit->sharing != LimitSharing::largest_first)
      look_at_team_share(share, findings);
  }
  co_return findings;
}

}  // namespace cluster::calls
