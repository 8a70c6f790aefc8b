// What the state remembers of a change that has an idempotency key (ADR 0063). Since format 11.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "api/model/records.hpp"

namespace cluster {

// A row as a change has left it. At most one list has an item; empty lists take less memory than
// empty optionals.
struct ChangedRow {
  std::vector<SecretRecord> secrets{};  // It lacks the value.
  std::vector<RoleRecord> roles{};
  std::vector<AgentRecord> agents{};
  std::vector<GrantRecord> grants{};
  std::vector<DocumentRecord> documents{};
  CLUSTER_FIELDS(secrets, roles, agents, grants, documents)
  friend bool operator==(const ChangedRow&, const ChangedRow&) = default;
};

// Asks the state to keep the receipt of an `Audited` command in a row of its own.
struct ReceiptTerms {
  std::uint64_t owner = 0;  // A full table takes rows from the owner that uses the most of it.
  WallTime expires_at{};
  std::uint64_t call = 0;  // See `wire::ReceiptWish`, also for the note.
  Bytes note{};
  std::optional<ExpectedRevision> subject{};  // Names the row to copy. Its revision is unused.
  CLUSTER_FIELDS(owner, expires_at, call, note, subject)
  friend bool operator==(const ReceiptTerms&, const ReceiptTerms&) = default;
};

struct ReceiptRecord {
  ChangeReceipt change{};
  ReceiptTerms terms{};
  std::uint64_t position = 0;  // The log position of the change.
  ChangedRow row{};
  CLUSTER_FIELDS(change, terms, position, row)
  friend bool operator==(const ReceiptRecord&, const ReceiptRecord&) = default;
};

}  // namespace cluster
