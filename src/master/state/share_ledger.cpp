#include "master/state/share_ledger.hpp"

#include <algorithm>
#include <string_view>
#include <utility>

#include "base/reasons/reasons.hpp"
#include "formats/state_rules.hpp"
#include "master/state/share_usage.hpp"
#include "master/state/teams.hpp"

namespace cluster::registry {
namespace {

std::string_view way_to_free(const SharedLimitRow& row) {
  switch (row.id) {
    case SharedLimit::instances: return "scale services down";
    case SharedLimit::jobs:
    case SharedLimit::job_mib:
    case SharedLimit::tasks: return "stop jobs or let them end";
    case SharedLimit::documents: return "remove schedules, services, projects or stored images";
    case SharedLimit::upload_mib:
      return "uploads give way a minute after their job, schedule or service ends, and those of a "
             "refused job after an hour; use `downloads`";
    default: return row.sharing == LimitSharing::stored ? "remove some" : "try again later";
  }
}

reasons::Statement refusal_by_share(const ClusterState& state, const ShareClaim& claim) {
  const SharedLimitRow& row = limit_row(claim.limit);
  const std::string& role = claim.owner.team;
  const std::string team = role.empty() ? "" : team_record(state.tables(), role).name;
  return reasons::share_exceeded(role.empty() ? "user " + claim.owner.user : "team " + team,
                                 team_share(state, claim.limit, role), row.name) +
         "; " + way_to_free(row) + ", or ask an administrator for `cluster limits set " + row.name +
         "=NUMBER" + (role.empty() ? "" : " --team " + team) + "`";
}

// `own` and `total` are the held amounts, including the claim.
reasons::Statement refusal_of_claim(const ClusterState& state, const ShareClaim& claim,
                                    std::int64_t own, std::int64_t total) {
  // In earlier formats, nobody could raise a share.
  if (!claim.owner.needs_share() || state.format() < format_of_shares) return {};
  const SharedLimitRow& row = limit_row(claim.limit);
  std::int64_t share = team_share(state, claim.limit, claim.owner.team) * row.unit();
  if (claim.is_wait) share -= share / 10;
  const std::int64_t stored = stored_in_cluster(state, claim.limit).value_or(0);
  if (total + stored <= share) return {};
  if (claim.limit == SharedLimit::tokens) {
    for (const auto& [owner, count] : valid_tokens_by_owner(state, claim.now)) {
      total += count;
      if (owner == claim.owner) own += count;
    }
  } else {
    total += stored;
    own += stored_by_team(state, claim.limit, claim.owner.team);
  }
  if (own <= share && total <= limit_for_teams(state, claim.limit) * row.unit()) return {};
  if (claim.owner.team.empty() && !has_teams(state)) return {};
  if (own > share) return refusal_by_share(state, claim);
  return reasons::limit_reserved(row.name) + ", whose `cluster doctor` shows who uses it";
}

}  // namespace

HeldShare::HeldShare(Counter own, Counter total, std::int64_t amount)
    : own_(std::move(own)), total_(std::move(total)), amount_(amount) {
  *own_ += amount;
  *total_ += amount;
}

void HeldShare::release() {
  const std::int64_t amount = amount_.exchange(0);
  *own_ -= amount;
  *total_ -= amount;
}

Result<ShareHold> ShareLedger::take(const ClusterState& state, const ShareClaim& claim) {
  const HeldShare::Counter own = counter_of({claim.limit, claim.owner, claim.place});
  const HeldShare::Counter total = counter_of({claim.limit, std::nullopt, claim.place});
  const auto refusal = refusal_of_claim(state, claim, *own + claim.amount, *total + claim.amount);
  if (refusal.empty()) return std::make_shared<HeldShare>(own, total, claim.amount);
  const bool is_stored = limit_row(claim.limit).sharing == LimitSharing::stored;
  return refusal.as(is_stored ? Errc::too_large : Errc::overloaded);
}

std::int64_t ShareLedger::held(SharedLimit limit) const {
  std::int64_t most = 0;
  for (auto at = counters_.lower_bound({limit, std::nullopt, ""}); at != counters_.end(); ++at) {
    const auto& [its_limit, owner, place] = at->first;
    if (its_limit != limit || owner) break;
    most = std::max(most, at->second->load());
  }
  return most;
}

std::map<ShareOwner, std::int64_t> ShareLedger::held_by_owner(SharedLimit limit) const {
  std::map<ShareOwner, std::int64_t> amounts;
  for (const auto& [key, counter] : counters_) {
    const auto& [its_limit, owner, place] = key;
    if (its_limit == limit && owner) amounts[*owner] = std::max(amounts[*owner], counter->load());
  }
  return amounts;
}

HeldShare::Counter ShareLedger::counter_of(const Key& key) {
  if (counters_.size() >= sweep_at_) {
    std::erase_if(counters_, [](const auto& one) { return one.second.use_count() == 1; });
    sweep_at_ = 2 * counters_.size() + 64;
  }
  HeldShare::Counter& found = counters_[key];
  if (!found) found = std::make_shared<std::atomic<std::int64_t>>(0);
  return found;
}

}  // namespace cluster::registry
