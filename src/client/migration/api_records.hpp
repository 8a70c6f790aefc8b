// Copies the records that the Docker and ECS APIs store for a project
// (docs/PROTOCOL.md#migrations). All functions block.
#pragma once

#include <functional>
#include <set>
#include <string>
#include <vector>

#include "api/rules/workloads.hpp"
#include "client/migration/coordinator.hpp"

namespace cluster::calls {

// Returns the plan's lines about the records that move, and those that stay.
Result<std::vector<MigrationEvent>> describe_api_records(MigrationSite& source,
                                                         const operators::ProjectWorkloads&);

// Returns the images of `docker load`, `import` and `commit`, which no registry has.
Result<std::set<std::string>> held_images_of(MigrationSite&, const ProjectRecord&);

// Makes the target's records equal to the source's; a null `source` removes them. `is_wanted` is
// called between reading and writing. Fails with `conflict` if another copy has overtaken this one.
Result<void> copy_api_records(MigrationSite* source, MigrationSite& target, const ProjectRecord&,
                              const std::function<Result<void>()>& is_wanted);

}  // namespace cluster::calls
