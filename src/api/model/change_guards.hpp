// The parts of commands and of the audit trail that make an operator's change conditional and safe
// to repeat (ADR 0030). Since format 10 of the state.
#pragma once

#include <cstdint>
#include <string>

#include "cluster/fields.hpp"
#include "cluster/types.hpp"

namespace cluster {

// Lets any later leader answer a repeated request.
struct ChangeReceipt {
  std::uint64_t key = 0;      // A hash of the caller and the idempotency key.
  std::uint64_t request = 0;  // A hash of the request.
  Bytes response{};           // An encoded message of the admin lane; empty: `Done`.
  CLUSTER_FIELDS(key, request, response)
  friend bool operator==(const ChangeReceipt&, const ChangeReceipt&) = default;
};

struct ExpectedRevision {
  enum class Table : std::uint8_t {
    documents = 0,
    jobs = 1,
    secrets = 2,
    roles = 3,
    agents = 4,
    grants = 5
  };

  Table table = Table::documents;
  std::string name{};
  std::uint64_t revision = 0;  // 0: there is no such row.
  CLUSTER_FIELDS(table, name, revision)
  friend bool operator==(const ExpectedRevision&, const ExpectedRevision&) = default;
};
constexpr ExpectedRevision::Table last_value(ExpectedRevision::Table) {
  return ExpectedRevision::Table::grants;
}

}  // namespace cluster
