// Makes a project in this cluster equal to the contents from another one. Pure.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "api/rules/workloads.hpp"
#include "base/bytes/secret_box.hpp"
#include "master/controllers/migration/requests/contents.hpp"
#include "master/service_rules/changes.hpp"

namespace cluster::operators {

// Computes a command when all earlier ones are applied. None: nothing differs.
using StateEdit = std::function<Result<std::optional<ClusterCommand>>(const ClusterState&)>;
using StateEdits = std::vector<StateEdit>;

StateEdit document_edit(std::string name, std::optional<std::string> value);  // None removes it.

// Without `secrets`, the edits are only fit for a copy of the state.
Result<StateEdits> edits_to_install(const ClusterState&, const std::string& project,
                                    const wire::ProjectContents&, const services::ChangeOrigin&,
                                    SecretBox* secrets);
StateEdits edits_to_purge(const ClusterState&, const std::string& project, WallTime at);

// Replaces the project's records of volumes, so that its tasks start on the arrived copies.
StateEdits edits_to_bind(const ClusterState&, const master::VolumeReports::ByAgent&,
                         const std::string& project, const std::vector<MigratedVolume>&);
// Lets instances use their volumes again although a migration has marked those as stale.
StateEdits edits_to_revive(const ClusterState&, const std::string& project);

// Fails if the project's name is in use here, unless by a stopped copy of the same lineage.
Result<void> check_can_receive(const ClusterState&, const std::string& project,
                               const std::string& lineage);

// Decodes the contents, and confines them as this cluster would confine a deployment.
Result<ProjectWorkloads> arriving_workloads(const ClusterState&, const std::string& project,
                                            const wire::ProjectContents&);

}  // namespace cluster::operators
