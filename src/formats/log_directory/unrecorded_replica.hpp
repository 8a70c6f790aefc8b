// Up to release 1.0, a replica stored no `ReplicaRecord`. Its entries and files show what the
// record would say.
#pragma once

#include <string>

#include "replog/protocol/replica_record.hpp"
#include "replog/storage/store.hpp"

namespace cluster::replog {

// Returns the stored record, or else one that says whether the replica was a witness. The caller
// sets `state`, and stores it. `has_state` is as for `check_not_witness`.
Result<ReplicaRecord> record_at_open(const std::string& directory, const Store&, const Recovered&,
                                     bool has_state);

// These answer for `check_not_witness` and `state_home_of`, which also serve read-only directories.
Result<void> check_unrecorded_replica(const std::string& directory, const Store&, const Recovered&,
                                      bool has_state);
Result<StateHome> infer_state_home(const std::string& directory, const Store&, const Recovered&);

}  // namespace cluster::replog
