// Requests that list the cluster's limits, and change the shares of teams.
#include <algorithm>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "api/wire/limit_messages.hpp"
#include "base/reasons/reasons.hpp"
#include "master/operator/requests/request_kinds.hpp"
#include "master/state/share_usage.hpp"
#include "master/state/teams.hpp"

namespace cluster::operators {
namespace {

using registry::SharedLimit;
using registry::SharedLimitRow;

struct MeasuredLimit {
  std::optional<std::int64_t> total{};
  std::map<registry::ShareOwner, std::int64_t> by_owner{};
};

// `teams` maps roles to names. The result has an entry for each of them if the limit has shares.
MeasuredLimit measure_limit(const Call& call, const SharedLimitRow& row,
                            const std::map<std::string, std::string>& teams) {
  MeasuredLimit use{.total = registry::stored_in_cluster(call.state, row.id)};
  if (!row.has_shares()) return use;
  if (row.id == SharedLimit::tokens) {
    use = {0, registry::valid_tokens_by_owner(call.state, call.at.wall)};
    for (const auto& [owner, count] : use.by_owner) *use.total += count;
  } else if (row.sharing == LimitSharing::open && row.id != SharedLimit::webhooks) {
    // The controller of webhooks has a ledger of its own.
    use = {call.backlog.shares->held(row.id), call.backlog.shares->held_by_owner(row.id)};
  }
  for (const auto& [role, name] : teams)
    use.by_owner[{.team = role}] += registry::stored_by_team(call.state, row.id, role);
  return use;
}

void list_limits(const Call& call, const wire::GetLimits& query) {
  const ClusterState& state = call.state;
  const auto rights = registry::AccessControl(state).rights_of(call.request.caller);
  const bool sees_all = rights.allows(Right::view, {});
  const std::string own = registry::team_of(state.tables(), call.request.caller);
  const auto is_visible = [&](const std::string& role) {
    return role == own || rights.sees_role(role);
  };
  const auto named =
      query.team.empty() ? std::nullopt : registry::find_team(state.tables(), query.team);
  if (!query.team.empty() && (!named || !is_visible(named->role)))
    return call.fail(reasons::not_found("team", query.team));
  std::map<std::string, std::string> teams;
  for (const std::string& role :
       named ? std::vector{named->role} : registry::team_roles(state.tables())) {
    if (is_visible(role)) teams[role] = registry::team_record(state.tables(), role).name;
  }
  const bool shows_users = sees_all && !named && !teams.empty();

  LimitList list;
  for (const SharedLimitRow& row : registry::shared_limits()) {
    const MeasuredLimit use = measure_limit(call, row, teams);
    const auto shown = [&](std::int64_t amount) -> std::optional<std::uint64_t> {
      if (!use.total) return std::nullopt;
      return static_cast<std::uint64_t>((amount + row.unit() - 1) / row.unit());
    };
    const auto share_for = [&](const std::string& role) {
      return static_cast<std::uint64_t>(registry::team_share(state, row.id, role));
    };
    list.limits.push_back(
        {.name = std::string(row.name),
         .description = std::string(row.description),
         .sharing = row.sharing,
         .limit = static_cast<std::uint64_t>(registry::cluster_limit(state, row.id)),
         .used = sees_all ? shown(use.total.value_or(0)) : std::nullopt,
         .share = share_for({})});
    for (const auto& [owner, amount] : use.by_owner) {
      if (owner.user.empty() ? !teams.contains(owner.team) : !shows_users) continue;
      const std::uint64_t share = share_for(owner.team);
      if (!named && amount == 0 && share == list.limits.back().share) continue;
      list.shares.push_back({.limit = std::string(row.name),
                             .team = owner.user.empty() ? teams.at(owner.team) : "",
                             .user = owner.user,
                             .used = shown(amount),
                             .share = share});
    }
  }
  call.reply(std::move(list));
}

// Without a value, it checks only the name.
std::string problem_of_new_share(const ClusterState& state, const std::string& name,
                                 std::optional<std::uint64_t> value) {
  std::string names;
  for (const SharedLimitRow& row : registry::shared_limits()) {
    if (!row.has_shares()) continue;
    names.append(names.empty() ? "" : ", ").append(row.name);
    if (row.name != name) continue;
    const std::int64_t most = registry::limit_for_teams(state, row.id);
    if (!value || (*value > 0 && std::cmp_less_equal(*value, most))) return {};
    return "a share of " + name + " is from 1 to " + std::to_string(most) +
           ", which leaves the administrators' reserve";
  }
  return "\"" + name + "\" is no limit with shares; these are: " + names;
}

void change_team_shares(const Call& call, const wire::SetShares& request) {
  const ShareChange& change = request.change;
  const auto team = registry::find_team(call.state.tables(), change.team);
  if (!change.team.empty() && !team) return call.fail(reasons::not_found("team", change.team));
  std::string what = "set the shares of " + (team ? "team " + change.team : "all teams") + ":";
  for (const auto& [name, value] : change.shares) {
    if (!call.is_valid(problem_of_new_share(call.state, name, value))) return;
    what += " " + name + "=" + std::to_string(value);
  }
  for (const std::string& name : change.reset) {
    if (!call.is_valid(change.shares.contains(name) ? name + " is both set and reset; choose one"
                                                    : problem_of_new_share(call.state, name, {})))
      return;
    what += " " + name + "=default";
  }
  if (!call.has_room()) return;
  const auto make = [change](const DocumentRecord* known) -> Result<ChangedDocument> {
    const auto stored = documents::shares.read(known);
    if (stored.is_foreign())
      return Error{Errc::failed, "a newer version manages these shares; start all masters with it"};
    SharesRecord next = stored.or_empty();
    for (const auto& [name, value] : change.shares)
      next.shares[name] = static_cast<std::uint32_t>(value);
    for (const std::string& name : change.reset) next.shares.erase(name);
    if (next.shares.empty()) return ChangedDocument();
    return ChangedDocument{.value = Bytes(to_json(next))};
  };
  const std::string_view key = team ? std::string_view(team->role) : default_shares_key;
  call.change_document(documents::shares.name_of(key), std::move(what), make);
}

}  // namespace

RequestKind handle_with(Handler<wire::GetLimits> handler) {
  return handler.performs<list_limits>();
}
RequestKind handle_with(Handler<wire::SetShares> handler) {
  return handler.performs<change_team_shares>();
}

}  // namespace cluster::operators
