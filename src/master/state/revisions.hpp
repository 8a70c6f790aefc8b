// The revisions that operators can expect of the object that they change. `apply` uses them, so
// they may change only together with the format of the state.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "api/model/receipt_record.hpp"
#include "api/rules/row_digests.hpp"

namespace cluster {
class ClusterState;
}

namespace cluster::registry {

// Returns a text that names both revisions; empty if the row has the expected one, or has made
// only progress since.
std::string conflict_of(const ClusterState&, const ExpectedRevision&);
bool is_conflict(std::string_view refusal);  // True for such a text.

// Returns the named row for a receipt.
ChangedRow copy_row(const ClusterState&, const ExpectedRevision& subject);

}  // namespace cluster::registry
