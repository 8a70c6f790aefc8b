// The calls of `Client::migration_api()`. Programs include cluster/client.hpp.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "cluster/client/groups.hpp"
#include "cluster/client/migrations.hpp"
#include "cluster/client/stream.hpp"
#include "cluster/op.hpp"

namespace cluster {

// Migrations of projects between clusters.
class Client::MigrationApi {
 public:
  explicit MigrationApi(Client client) : client_(std::move(client)) {}

  // Yields job files that deploy the project's services and schedules as they are now.
  Op<ProjectExport> export_project(std::string name, ProjectExportOptions options = {}) const;
  // Moves a project with its data to the cluster of the saved context `to`, while the stream is
  // read. The same call continues an interrupted migration, also on another machine.
  Stream<MigrationEvent> run(std::string name, std::string to, MigrationOptions options = {}) const;
  // Lets the project of an unfinished migration run here again. If the target has started it, it
  // migrates back with the target's data.
  Stream<MigrationEvent> abort(std::string name, std::string to,
                               AbortMigrationOptions options = {}) const;
  // Starts a project that has been copied to this cluster completely, without asking its source.
  // The caller guarantees that the source is lost, and runs nothing of the project.
  Stream<MigrationEvent> take_over(std::string name) const;
  // Lists the latest migration of each project from or to this cluster.
  Op<std::vector<MigrationInfo>> list() const;

 private:
  Client client_;
};

inline Client::MigrationApi Client::migration_api() const { return MigrationApi(*this); }

}  // namespace cluster
