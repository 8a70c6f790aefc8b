// Says who may use the default project's credentials for registries: all work without a team. A
// team of release 1.1 keeps the repositories that its work named when the state got format 13,
// until the secret is removed. A document for each such team has one image in each line.
#pragma once

#include <map>
#include <set>
#include <string>
#include <string_view>

#include "master/state/cluster_state.hpp"

namespace cluster::registry {

inline constexpr std::string_view registry_share_prefix = "registry-share/";

// Returns the team that limits these credentials; empty: there is none.
std::string team_of_pull(const ClusterState&, std::string_view project, std::string_view role);
std::set<std::string> images_shared_with(const ClusterState&, const std::string& team);

// Returns the values of the documents by their names, for the work that the state has now.
std::map<std::string, std::string> registry_shares_of_stored_work(const ClusterState&);

}  // namespace cluster::registry
