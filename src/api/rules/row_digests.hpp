// The hashes of single records: the terms of the state's digest, and the revisions of some records.
#pragma once

#include <cstddef>
#include <cstdint>

#include "api/model/event_record.hpp"
#include "api/model/receipt_record.hpp"
#include "api/model/records.hpp"
#include "base/bytes/row_hash.hpp"
#include "base/shape.hpp"

namespace cluster::registry {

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

// Returns the hash of any record that consists of texts, numbers, lists and such records.
std::uint64_t hash_of_fields(const Shape&, const void* record);
template <class Record>
std::uint64_t hash_of_fields(const Record& record) {
  return hash_of_fields(shape_of<Record>(), &record);
}

// These records store no revision, so theirs is a hash of what operators can set. It is never 0,
// and JavaScript's numbers hold it.
std::uint64_t revision_of(const RoleRecord&);
std::uint64_t revision_of(const AgentRecord&);
std::uint64_t revision_of(const GrantRecord&);

}  // namespace cluster::registry
