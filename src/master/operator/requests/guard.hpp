// Translates the `wire::ChangeGuard` of a request into what its command carries (ADR 0030). Pure.
#pragma once

#include <optional>

#include "master/effects.hpp"
#include "master/operator/request.hpp"
#include "master/state/cluster_state.hpp"

namespace cluster::operators {

struct Guard {
  // Returns the command with the expected revision, and with a receipt for this response.
  Audited attach(Audited command, const wire::AdminBody& response) const;
  // Responds to a change that had nothing to do. A user's key first gets a receipt, or a late
  // repetition would undo what others have changed since. `origin` needs no command.
  void respond_unchanged(Audited origin, const wire::AdminBody& response, const Reply&,
                         master::Effects&) const;

  std::optional<ChangeReceipt> receipt{};  // It has no response yet.
  std::optional<ExpectedRevision> expected{};
  std::optional<ReceiptTerms> terms{};  // Their expiry counts from 0 until `attach`.
  bool is_users_key = false;
};

std::uint64_t receipt_key_of(const std::string& idempotency_key, const Caller& caller);
// Returns `ChangeReceipt::key`, which is cheap to compute, or none if the request needs no receipt.
std::optional<std::uint64_t> receipt_key_of(const Request&, const Caller& caller);
// Also encodes and hashes the whole request. `caller` must be authenticated.
std::optional<ChangeReceipt> receipt_of(const Request&, const Caller& caller);
// Fails if the request cannot have its guard, or if the revision differs already.
Result<Guard> guard_of(const Request&, const ClusterState&, const RequestTable&);

}  // namespace cluster::operators
