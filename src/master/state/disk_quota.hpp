// Says which roles store more than their disk limit, and what follows for new tasks. Pure.
//
// The document "disk-quota/ROLE" exists for each limit that is enforced on stored data. The leader
// changes it only when the role crosses its limit. `tables` are those of a state or of a view.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "api/rules/stored_data.hpp"
#include "base/reasons/statement.hpp"
#include "base/task/spec_rules.hpp"
#include "cluster/client/roles.hpp"
#include "master/state/cluster_state.hpp"

namespace cluster::registry {

inline constexpr const char* disk_quota_documents = "disk-quota/";
inline constexpr std::string_view disk_quota_within = "within";
inline constexpr std::string_view disk_quota_exceeded = "exceeded";

// Returns the role, or one around it, that is over its limit; empty: there is none.
template <class Tables>
std::string role_over_disk_limit(const Tables& tables, std::string_view role) {
  for (; !role.empty(); role = rules::role_around(role)) {
    const DocumentRecord* document = tables.documents.get(disk_quota_documents + std::string(role));
    if (document != nullptr && document->value.view() == disk_quota_exceeded) break;
  }
  return std::string(role);
}

// Says why the stage's tasks may not start on any agent, or returns an empty text: a secret is
// missing, or each restart would add to the data of a role that is over its limit.
reasons::Statement launch_obstacle(const ClusterState&, const JobRecord&, const StageSpec&);

// Keeps a batch task from writing large files to the volumes of a role that is over its limit,
// because it may end before it is measured. It can still read and delete them.
void restrict_over_disk_limit(const ClusterState&, const JobSpec&, const StageSpec&, TaskSettings&);

std::string disk_excess_text(const std::string& role);

}  // namespace cluster::registry
