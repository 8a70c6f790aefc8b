// A 128-bit digest of the cluster's state. It is the sum of its rows' hashes, so a changed row
// costs one subtraction and one addition, and the order of changes does not matter. The hashes use
// a canonical encoding that is the same in every build. They detect mistakes, not attacks.
#pragma once

#include <cstdint>

#include "base/bytes/row_hash.hpp"
#include "master/state/cluster_state.hpp"

namespace cluster::registry {

// Must grow whenever the same state would get another digest, because digests of different versions
// cannot be compared. Fields of later formats are hashed only if they are set, so that older
// versions compute the same digest for their states. In a list of fields, the first one that a
// format adds has the note `added_later`.
inline constexpr std::uint32_t digest_version = 1;

// Hashes of the rows. A job has several rows, so that a change of one task costs the same in a
// large job.
Digest row_of(const AgentRecord&);
Digest row_of(const FrameworkRecord&);
Digest row_of(const TaskRecord&);
Digest history_row_of(const TaskRecord&);
Digest row_of(const JobSpec&);
Digest row_of(const JobRecord&);  // Excludes the spec and the tasks.
// The progress of one task of a job.
Digest row_of(const JobRecord&, std::size_t stage, std::size_t index);
Digest row_of(const JobId&, std::size_t stage, const StageRecord&);
Digest row_of(const RoleRecord&);
Digest row_of(const OperationRecord&);
Digest row_of(const SecretRecord&);
Digest row_of(const GrantRecord&);
Digest row_of(const TokenRecord&);
Digest row_of(const DocumentRecord&);
Digest row_of(const AuditRecord&);
Digest row_of(const EventRecord&);
Digest row_of(const ReceiptRecord&);
Digest frameworks_made_row_of(std::uint64_t count);
// Returns the sum of all rows of a job.
Digest rows_of(const JobRecord&);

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
