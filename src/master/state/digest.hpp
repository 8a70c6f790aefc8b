// A 128-bit digest of the cluster's state. It is the sum of its rows' hashes, so a changed row
// costs one subtraction and one addition, and the order of changes does not matter. The hashes use
// a canonical encoding that is the same in every build. They detect mistakes, not attacks.
#pragma once

#include "api/rules/row_digests.hpp"
#include "base/bytes/row_hash.hpp"
#include "master/state/cluster_state.hpp"

namespace cluster::registry {

// Returns the hash of a whole record of a table.
template <class Rows, class Row>
Digest row_in(const Rows&, const Row& row) {
  return row_of(row);
}
inline Digest row_in(const ClusterState::Jobs&, const JobRecord& job) { return rows_of(job); }
inline Digest row_in(const TaskHistory&, const TaskRecord& task) { return history_row_of(task); }

// Computes the digest from scratch, for restored states and for tests that compare it with the
// incremental one.
Digest recompute_digest(const ClusterState&);

}  // namespace cluster::registry
