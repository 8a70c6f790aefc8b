// Migrates a project between the clusters of two clients (docs/operations/migration.md).
//
//   auto events = migrate_project(source, target, "shop");
//   while (auto event = events.next().get().value()) std::puts(event->text.c_str());
//
// Clusters with different CAs need a runtime each. Both runtimes must outlive the stream.
#pragma once

#include <string>

#include "cluster/client.hpp"

namespace cluster {

// These are `MigrationApi::run` and `MigrationApi::abort` for a target without a saved context.
Stream<MigrationEvent> migrate_project(const Client& source, const Client& target,
                                       const std::string& project, MigrationOptions options = {});
Stream<MigrationEvent> abort_project_migration(const Client& source, const Client& target,
                                               const std::string& project,
                                               AbortMigrationOptions options = {});

}  // namespace cluster
