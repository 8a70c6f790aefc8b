// Reads what a project consists of, for a migration or an export. Pure.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "api/wire/migration_messages.hpp"
#include "master/operator/migration/admission.hpp"
#include "master/state/cluster_state.hpp"
#include "master/volume_reports.hpp"

namespace cluster::operators {

// The leader knows these facts beyond the state.
struct MigrationFacts {
  const master::VolumeReports::ByAgent& volumes;
  std::function<bool(const AgentId&)> may_have_strays;
};

// Leaves out the values of secrets.
Result<wire::ProjectReport> describe_project(const ClusterState&, const MigrationFacts&,
                                             const std::string& project);

// Returns the project's documents of one kind. `prefix` is "service/", for example.
std::vector<const DocumentRecord*> project_documents(const ClusterState&, const std::string& prefix,
                                                     const std::string& project);

}  // namespace cluster::operators
