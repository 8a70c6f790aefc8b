// Counts what teams have stored. Like totals.hpp, do not use it while a command is applied.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "master/state/shared_limits.hpp"

namespace cluster::registry {

// Returns none if the state has no such count. It includes expired tokens.
std::optional<std::int64_t> stored_in_cluster(const ClusterState&, SharedLimit);
// `team` is a role. Tokens have a function of their own.
std::int64_t stored_by_team(const ClusterState&, SharedLimit, const std::string& team);
// A token counts until the end of the minute in which it expires.
std::map<ShareOwner, std::int64_t> valid_tokens_by_owner(const ClusterState&, WallTime now);

// Returns the role or project for which the document counts; neither: it is the cluster's.
AccessObject owner_of_document(const DocumentRecord&);

}  // namespace cluster::registry
