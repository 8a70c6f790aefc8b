// The calls of `Client` for access tokens, the caller's own permissions, and the audit trail.
#include <fmt/format.h>

#include <algorithm>
#include <limits>
#include <utility>

#include "api/model/group_names.hpp"
#include "client/access/host_privileges.hpp"
#include "client/agents/plain_calls.hpp"
#include "client/jobs/waiting.hpp"
#include "client/start.hpp"

namespace cluster::calls {
namespace {

Op<CallerInfo> get_caller(Call call) {
  const wire::CheckAccess query;
  const auto answer = co_await call.ask<wire::AccessAnswer>(query);
  if (!answer) co_return answer.error();
  CallerInfo caller{.principal = answer->principal, .project = answer->project};
  for (const std::string& group : answer->groups)
    caller.groups.push_back(operators::shown_name(group));
  co_return caller;
}

Result<Right> parse_right(const std::string& name) {
  std::string known;
  for (std::size_t i = 0; i < right_count; ++i) {
    const auto right = static_cast<Right>(i);
    if (to_string(right) == name) return right;
    known += (i == 0 ? "" : ", ") + std::string(to_string(right));
  }
  return Error{Errc::invalid_argument,
               fmt::format("there is no right '{}'; choose from {}", name, known)};
}

Op<PermissionCheck> check_own_permission(Call call, std::string name, PermissionOptions scope) {
  const auto right = parse_right(name);
  if (!right) co_return right.error();
  const wire::CheckAccess query{
      .right = *right, .object = {.role = scope.role, .job = scope.job, .user = scope.user}};
  if (*right == Right::host) co_return co_await check_host_right(call, query.object);
  const auto answer = co_await call.ask<wire::AccessAnswer>(query);
  if (!answer) co_return answer.error();
  co_return PermissionCheck{.is_allowed = answer->refusal.empty(),
                            .is_enforced = answer->is_enforced,
                            .reason = answer->refusal};
}

Op<std::vector<TokenInfo>> list_tokens(Call call) {
  auto access = co_await call.ask<wire::AccessRows>(wire::GetAccess());
  if (!access) co_return std::move(access).error();
  co_return public_records(std::move(access->tokens));
}

Op<NewToken> issue_token(Call call, TokenOptions settings, ChangeOptions options) {
  if (settings.principal.empty()) {
    const auto caller = co_await get_caller(call);
    if (!caller) co_return caller.error();
    settings.principal = caller->principal;
  }
  if (settings.principal.empty()) {
    co_return Error{Errc::invalid_argument, "say for whom the token is: the caller has no name"};
  }
  const wire::MakeTokenRequest request{.principal = settings.principal,
                                       .groups = settings.groups,
                                       .lifetime = settings.lifetime,
                                       .description = settings.description};
  const auto token = co_await call.change<wire::TokenAnswer>(request, options);
  if (!token) co_return token.error();
  co_return NewToken{.id = token->id,
                     .principal = settings.principal,
                     .token = token->token,
                     .aws_access_key_id = token->aws_access_key_id};
}

// Returns the last position of each gap in the range that the filter names, if it names one.
std::vector<std::uint64_t> gaps_within(const std::vector<AuditRecord>& trail,
                                       const AuditOptions& filter) {
  std::vector<std::uint64_t> gaps;
  if (filter.after == 0 && !filter.since) return gaps;
  for (const AuditRecord& row : trail) {
    if (row.last_evicted > filter.after && (!filter.since || row.at >= *filter.since))
      gaps.push_back(row.last_evicted);
  }
  return gaps;
}

Op<std::vector<AuditEntry>> read_audit(Call call, AuditOptions filter) {
  const std::uint32_t limit = filter.limit.value_or(std::numeric_limits<std::uint32_t>::max());
  wire::GetAudit query{.limit = limit};
  // Matching records may be anywhere in the trail.
  if (filter.after != 0 || filter.since || filter.only_refused || !filter.who.empty()) {
    query.limit = std::numeric_limits<std::uint32_t>::max();
  }
  auto audit = co_await call.ask<wire::AuditRows>(query);
  if (!audit) co_return std::move(audit).error();
  std::vector<AuditRecord>& rows = audit->rows;
  std::vector<std::uint64_t> gaps = gaps_within(rows, filter);
  // Each row takes over the earlier gaps, so that the filters cannot hide one.
  for (std::size_t i = 1; i < rows.size(); ++i) {
    if (rows[i].last_evicted == 0) rows[i].last_evicted = rows[i - 1].last_evicted;
  }
  std::erase_if(rows, [&](const AuditRecord& row) {
    return row.position <= filter.after || (filter.only_refused && row.refused.empty()) ||
           row.who.find(filter.who) == std::string::npos ||
           (filter.since && row.at < *filter.since);
  });
  // An export continues from its last entry, so it must skip none.
  if (rows.size() > limit && filter.after != 0) {
    rows.resize(limit);
    std::erase_if(gaps, [&](auto gap) { return rows.empty() || gap > rows.back().position; });
  } else if (rows.size() > limit) {
    rows.erase(rows.begin(), rows.end() - limit);
    std::erase_if(gaps, [&](auto gap) { return rows.empty() || gap < rows.front().position; });
  }
  if (!gaps.empty() && !filter.allow_missing) {
    co_return Error{Errc::truncated,
                    "the audit log has a gap: entries of this range were evicted, the last at " +
                        std::to_string(gaps.back()) + "; export more often"};
  }
  std::uint64_t previous = filter.after;
  for (AuditRecord& row : rows) {
    if (row.last_evicted <= previous) row.last_evicted = 0;
    previous = row.position;
  }
  co_return public_records(std::move(rows));
}

}  // namespace
}  // namespace cluster::calls

namespace cluster {

Op<CallerInfo> Client::AccessApi::who_am_i() const {
  return calls::start(client_, calls::get_caller);
}

Op<PermissionCheck> Client::AccessApi::check(std::string right, PermissionOptions scope) const {
  const bool is_cluster_wide =
      right == "keys" || right == "members" || right == "permissions" || right == "ingress";
  if (!client_.project_.empty() && !is_cluster_wide)
    scope.job = qualified_name(client_.project_, scope.job.empty() ? "*" : scope.job);
  return calls::start(client_, calls::check_own_permission, std::move(right), std::move(scope));
}

Op<std::vector<TokenInfo>> Client::AccessApi::list_tokens() const {
  return calls::start(client_, calls::list_tokens);
}

Op<NewToken> Client::AccessApi::create_token(TokenOptions settings, ChangeOptions options) const {
  return calls::start(client_, calls::issue_token, std::move(settings), std::move(options));
}

Op<void> Client::AccessApi::remove_grant(std::string id, ChangeOptions options) const {
  return calls::start(client_, calls::apply_change, wire::RemoveGrantRequest{std::move(id)},
                      std::move(options));
}

Op<void> Client::AccessApi::remove_token(std::string id, ChangeOptions options) const {
  return calls::start(client_, calls::apply_change, wire::RemoveTokenRequest{std::move(id)},
                      std::move(options));
}

Op<std::vector<AuditEntry>> Client::AccessApi::audit(AuditOptions filter) const {
  return calls::start(client_, calls::read_audit, std::move(filter));
}

}  // namespace cluster
