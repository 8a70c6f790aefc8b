// Translates the `wire::ChangeGuard` of a request into what its command carries (ADR 0030). Pure.
#pragma once

#include <optional>

#include "operator/request.hpp"
#include "registry/state/cluster_state.hpp"

namespace cluster::operators {

struct Guard {
  // Returns the command with the expected revision, and with a receipt for this response.
  Audited attach(Audited command, const wire::AdminBody& response) const;

  std::optional<ChangeReceipt> receipt{};  // It has no response yet.
  std::optional<ExpectedRevision> expected{};
};

// Returns `ChangeReceipt::key`, which is cheap to compute, or none if the request needs no receipt.
std::optional<std::uint64_t> receipt_key_of(const Request&, const Caller& caller);
// Also encodes and hashes the whole request. `caller` must be authenticated.
std::optional<ChangeReceipt> receipt_of(const Request&, const Caller& caller);
// Returns what a repeated request gets.
wire::AdminBody response_of(const ChangeReceipt&);
// Fails if the request cannot have its guard, or if the revision differs already.
Result<Guard> guard_of(const Request&, const ClusterState&);

}  // namespace cluster::operators
