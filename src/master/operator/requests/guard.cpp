#include "master/operator/requests/guard.hpp"

#include <utility>

#include "api/wire/access_messages.hpp"
#include "api/wire/receipt_messages.hpp"
#include "base/bytes/sha256.hpp"
#include "master/operator/access.hpp"
#include "master/state/access_control.hpp"
#include "master/state/revisions.hpp"

namespace cluster::operators {
namespace {

constexpr std::chrono::hours users_key_lifetime{24};
constexpr std::chrono::hours retry_key_lifetime{1};

// The members share their keys, so that copies of one program can repeat each other's changes. So
// do the tasks of a job.
std::string key_scope_of(const Caller& caller) {
  if (caller.is_trusted) return "members";
  return caller.workload ? "job " + caller.workload->job.value() : "user " + caller.name;
}

std::uint64_t fingerprint_of(const wire::AdminBody& body) {
  return short_sha256(wire::encode_for_receipt(body).view());
}

// Returns the row whose revision a request can expect.
std::optional<ExpectedRevision> changed_row(const wire::AdminBody& body,
                                            const ClusterState& state) {
  const wire::RequestDescriptor descriptor = wire::describe_request(body);
  const wire::GuardedRow* row = &descriptor.row;
  if (descriptor.fallback_row.table) {
    const bool exists = row->table == wire::RowTable::jobs ? state.find(JobId(row->name)) != nullptr
                                                           : state.documents().contains(row->name);
    if (!exists) row = &descriptor.fallback_row;
  }
  if (!row->table) return std::nullopt;
  return ExpectedRevision{.table = *row->table, .name = row->name};
}

// The state never holds the secret of a token.
Bytes stored_response(const wire::AdminBody& response) {
  const auto* token = response.get_if<wire::TokenAnswer>();
  if (token == nullptr) return wire::pack_response(response);
  return wire::pack_response(
      failure(Errc::already_exists,
              "this idempotency key has created token " + token->id +
                  ", whose secret is shown only once; remove the token, and use a new key"));
}

// A receipt must show no more than the lists do.
bool may_view_changed_row(const Request& request, const ClusterState& state,
                          const RequestTable& table) {
  using wire::RowTable;
  const wire::GuardedRow row = wire::describe_request(request.body).row;
  // The right that changes these also lists them.
  if (row.table == RowTable::secrets || row.table == RowTable::grants) return true;
  const auto rights = registry::AccessControl(state).rights_of(request.caller);
  if (rights.allows(Right::view, {})) return true;
  if (row.table == RowTable::agents) return rights.allows_some(Right::view);
  if (row.table == RowTable::roles) return rights.allows(Right::view, {.role = row.name});
  const auto needed = needs_of(request, state, table).needs;
  return !needed.empty() && rights.allows(Right::view, needed.front().object);
}

// Clients of the HTTP API mark the keys that they make for their own retries.
bool is_retry_key(const wire::ChangeGuard& guard) {
  return !guard.is_users_key || guard.key.starts_with("cluster-retry:");
}

// The audit trail is enough for a client's own retries, unless they want a row.
std::optional<ReceiptTerms> receipt_terms_of(const Request& request, const ClusterState& state,
                                             const RequestTable& table) {
  const bool is_users_key = request.guard.is_users_key;
  const wire::ReceiptWish wish = request.guard.wish.value_or(wire::ReceiptWish());
  if (!is_users_key && !wish.wants_row) return std::nullopt;
  const bool is_brief = is_retry_key(request.guard);
  ReceiptTerms terms{
      .owner = short_sha256((is_brief ? "retries of " : "") + key_scope_of(request.caller)),
      .expires_at = WallTime(is_brief ? retry_key_lifetime : users_key_lifetime),
      .call = wish.call,
      .note = wish.note};
  if (wish.wants_row && may_view_changed_row(request, state, table))
    terms.subject = changed_row(request.body, state);
  return terms;
}

}  // namespace

Audited Guard::attach(Audited command, const wire::AdminBody& response) const {
  command.expected = expected;
  command.receipt = receipt;
  if (command.receipt) command.receipt->response = stored_response(response);
  command.terms = terms;
  if (command.terms) command.terms->expires_at += command.at.time_since_epoch();
  return command;
}

void Guard::respond_unchanged(Audited origin, const wire::AdminBody& response, const Reply& reply,
                              master::Effects& effects) const {
  if (!receipt || !is_users_key || response.is<wire::Failure>()) return reply(response);
  origin.what += " (no change)";
  origin.command = std::make_shared<const AnyCommand>(AnyCommand{NoChange()});
  Audited command = attach(std::move(origin), response);
  command.expected.reset();  // It has been compared.
  effects.propose(std::move(command),
                  [reply, response](master::Timestamp, const Result<void>& kept, master::Effects&) {
                    reply(kept ? response : wire::Failure{kept.error()});
                  });
}

std::uint64_t receipt_key_of(const std::string& idempotency_key, const Caller& caller) {
  return short_sha256(key_scope_of(caller) + '\0' + idempotency_key);
}

std::optional<std::uint64_t> receipt_key_of(const Request& request, const Caller& caller) {
  const wire::ChangeGuard& guard = request.guard;
  if (guard.key.empty() || request.is_dry_run || wire::is_read_only(request.body)) return {};
  // A client that has lost the response needs a new token. Nobody knows the secret of the first.
  if (wire::describe_request(request.body).yields_secret && !guard.is_users_key) return {};
  return receipt_key_of(guard.key, caller);
}

std::optional<ChangeReceipt> receipt_of(const Request& request, const Caller& caller) {
  const auto key = receipt_key_of(request, caller);
  if (!key) return std::nullopt;
  return ChangeReceipt{
      .key = *key,
      .request = request.fingerprint ? *request.fingerprint : fingerprint_of(request.body)};
}

Result<Guard> guard_of(const Request& request, const ClusterState& state,
                       const RequestTable& table) {
  const wire::ChangeGuard& wanted = request.guard;
  if (wire::is_read_only(request.body)) return Guard();
  if (wanted.wish && wanted.wish->note.size() > wire::receipt_note_size_max)
    return Error{Errc::too_large, "the note of a receipt has at most 256 KiB"};
  Guard guard{.receipt = receipt_of(request, request.caller), .is_users_key = wanted.is_users_key};
  if (guard.receipt) guard.terms = receipt_terms_of(request, state, table);
  if (!wanted.has_revision) return guard;
  guard.expected = changed_row(request.body, state);
  if (!guard.expected) {
    return Error{Errc::invalid_argument,
                 "this change takes no expected revision: only services, schedules, jobs, secrets, "
                 "roles and agents have one"};
  }
  guard.expected->revision = wanted.revision;
  std::string conflict = registry::conflict_of(state, *guard.expected);
  if (!conflict.empty()) return Error{Errc::conflict, std::move(conflict)};
  return guard;
}

}  // namespace cluster::operators
