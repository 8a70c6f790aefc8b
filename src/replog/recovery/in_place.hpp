// Replaces the log in a member's directory, and leaves its other files alone (ADR 0076).
//
// The new log is built in a subdirectory, whose name says how far the replacement has come. Until
// that is complete the old log stays valid; afterwards no member opens the directory until the
// replacement is finished.
#pragma once

#include <cstdint>
#include <string>

#include "cluster/result.hpp"
#include "cluster/types.hpp"

namespace cluster::replog {

// Applies `force_new_cluster` to the directory itself, or finishes an interrupted call. Returns the
// subdirectory that keeps the old log. Fails with `address_in_use` while the member runs.
Result<std::string> force_new_cluster_in_place(const std::string& directory, ClusterUid cluster,
                                               std::uint64_t seed, WallTime now = {});

// Moves the log of a removed member to such a subdirectory, so that a new member can start in the
// directory. It can be repeated.
Result<void> retire_log(const std::string& directory);

}  // namespace cluster::replog
