// The calls of `Client` that list and change grants.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

#include "api/model/format.hpp"
#include "api/model/group_names.hpp"
#include "api/rules/row_digests.hpp"
#include "api/wire/member_messages.hpp"
#include "client/agents/plain_calls.hpp"
#include "client/lookups/feature_objects.hpp"
#include "client/receipts.hpp"
#include "client/start.hpp"

namespace cluster::calls {
namespace {

enum class GrantEdit { add, replace, remove };

GrantRecord grant_record(std::string principal, std::vector<std::string> rights,
                         GrantOptions scope) {
  GrantRecord grant{.principal = std::move(principal),
                    .role = std::move(scope.role),
                    .job = std::move(scope.job),
                    .rights = std::move(rights),
                    .users = std::move(scope.users)};
  grant.principal = operators::stored_principal(grant.principal);
  grant.id = grant_id(grant);
  return grant;
}

std::string problem_of_grant_edit(GrantEdit edit, const GrantRecord& change) {
  if (edit != GrantEdit::remove) return problem_of(change);
  return change.users.empty() ? "" : "`revoke` takes no users; `set_grant` replaces them";
}

std::vector<std::string> union_of_names(std::vector<std::string> names,
                                        const std::vector<std::string>& more) {
  for (const std::string& name : more) {
    if (std::ranges::find(names, name) == names.end()) names.push_back(name);
  }
  return names;
}

// A grant without rights does not exist. If the caller `may_repeat` an earlier call, that call may
// have revoked the rights already.
Result<GrantRecord> edited_grant(const GrantRecord& stored, GrantEdit edit, GrantRecord change,
                                 bool may_repeat) {
  if (edit == GrantEdit::replace) return change;
  change.users = union_of_names(stored.users, change.users);
  if (edit == GrantEdit::add) {
    change.rights = union_of_names(stored.rights, change.rights);
    return change;
  }
  if (change.rights.empty() || stored.rights.empty()) {
    change.rights.clear();
    return change;
  }
  for (const std::string& right : std::exchange(change.rights, stored.rights)) {
    if (std::erase(change.rights, right) > 0 || may_repeat) continue;
    return Error{Errc::not_found, fmt::format("the grant to {} does not name {}; it has {}",
                                              stored.id, right, fmt::join(stored.rights, ", "))};
  }
  return change;
}

Op<std::vector<GrantRecord>> list_grants(Call call) {
  auto access = co_await call.ask<wire::AccessRows>(wire::GetAccess());
  if (!access) co_return std::move(access).error();
  co_return std::move(access->grants);
}

const GrantRecord* find_grant(const std::vector<GrantRecord>& grants, const std::string& id) {
  const auto grant = std::ranges::find(grants, id, &GrantRecord::id);
  return grant == grants.end() ? nullptr : &*grant;
}

wire::AdminBody request_to_store(const GrantRecord& grant) {
  if (grant.rights.empty()) return wire::RemoveGrantRequest{grant.id};
  return wire::SetGrantRequest{grant};
}

// A grant that was removed has no row, so the note describes it.
std::optional<Result<GrantRecord>> grant_in(const Result<wire::Receipt>& receipt) {
  if (receipt && !receipt->row.grants.empty()) return receipt->row.grants.front();
  return earlier_result<GrantRecord>(receipt);
}

// The masters store only whole grants. The expected revision keeps an edit from undoing a
// concurrent one, which could restore a revoked right.
Op<GrantRecord> edit_grant(Call call, GrantEdit edit, GrantRecord change, ChangeOptions options) {
  if (call.is_literal() && edit == GrantEdit::replace) {
    // The leader checks the permission before the grant. Stored receipts have its hash without id.
    wire::SetGrantRequest request{change};
    request.grant.id.clear();
    const auto done = co_await call.change<void>(request, options);
    if (!done) co_return done.error();
    co_return change;
  }
  std::string problem = problem_of_grant_edit(edit, change);
  if (options.expected_revision) problem = "a change of a grant takes no expected revision";
  if (!problem.empty()) co_return Error{Errc::invalid_argument, problem};
  const CallKey key =
      call_key(options.idempotency_key, "edit_grant", static_cast<int>(edit), call.project(),
               change.id, fmt::join(change.rights, ","), fmt::join(change.users, ","));
  const auto first = co_await recall(call, key);
  if (!first || first->is_same_call) co_return *grant_in(first);
  if (!call.project().empty() && project_of_name(change.job).empty()) {
    change.job = change.job.empty() || change.job == "*"
                     ? call.project() + project_separator + "*"
                     : qualified_name(call.project(), change.job);
    // With the role, the grant does not pass to another owner of the project's name.
    if (change.role.empty()) {
      const auto role = co_await get_project_role(call, call.project());
      if (!role) co_return role.error();
      change.role = *role;
    }
    change.id = grant_id(change);
  }
  const GrantRecord missing;
  while (true) {
    const auto before = co_await list_grants(call);
    if (!before) co_return before.error();
    const GrantRecord* stored = find_grant(*before, change.id);
    auto next = edited_grant(stored != nullptr ? *stored : missing, edit, change,
                             !options.idempotency_key.empty());
    if (!next) co_return next;
    options.expected_revision = stored != nullptr ? registry::revision_of(*stored) : 0;
    const wire::ReceiptWish wish{.call = key.call, .note = note_of(*next), .wants_row = true};
    const auto done = co_await commit(call, request_to_store(*next), options, wish);
    if (!done && done.error().code == Errc::conflict) continue;
    if (auto own = grant_in(done)) co_return *std::move(own);
    if (next->rights.empty()) co_return next;
    // The leader adds the time and the author. The caller may have lost the right to see them.
    const auto after = co_await list_grants(call);
    if (const GrantRecord* now = after ? find_grant(*after, change.id) : nullptr) co_return *now;
    co_return next;
  }
}

}  // namespace
}  // namespace cluster::calls

namespace cluster {

Op<std::vector<GrantRecord>> Client::AccessApi::list_grants() const {
  return calls::start(client_, calls::list_grants);
}

Op<GrantRecord> Client::AccessApi::grant(std::string principal, std::vector<std::string> rights,
                                         GrantOptions scope, ChangeOptions options) const {
  return calls::start(
      client_, calls::edit_grant, calls::GrantEdit::add,
      calls::grant_record(std::move(principal), std::move(rights), std::move(scope)),
      std::move(options));
}

Op<GrantRecord> Client::AccessApi::set_grant(std::string principal, std::vector<std::string> rights,
                                             GrantOptions scope, ChangeOptions options) const {
  return calls::start(
      client_, calls::edit_grant, calls::GrantEdit::replace,
      calls::grant_record(std::move(principal), std::move(rights), std::move(scope)),
      std::move(options));
}

Op<GrantRecord> Client::AccessApi::revoke(std::string principal, std::vector<std::string> rights,
                                          GrantOptions scope, ChangeOptions options) const {
  return calls::start(
      client_, calls::edit_grant, calls::GrantEdit::remove,
      calls::grant_record(std::move(principal), std::move(rights), std::move(scope)),
      std::move(options));
}

}  // namespace cluster
