// Requests with which a client migrates or exports a project (api/model/migration.hpp), on the
// admin lane. They are encoded as JSON.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "api/model/migration.hpp"
#include "api/wire/admin_body.hpp"
#include "cluster/fields.hpp"

namespace cluster::wire {

struct MigratedService {
  std::string record{};  // A `ServiceRecord` with one version.
  std::string job{};     // Base64 of that version's encoded spec.
  CLUSTER_FIELDS(record, job)
  friend bool operator==(const MigratedService&, const MigratedService&) = default;
};
struct MigratedSecret {
  std::string name{};
  WallTime set_at{};
  std::string value{};  // Base64.
  CLUSTER_FIELDS(name, set_at, value)
  friend bool operator==(const MigratedSecret&, const MigratedSecret&) = default;
};
// Records travel as their stored JSON, so that an older target notices fields that it lacks.
struct ProjectContents {
  std::string project{};
  std::vector<MigratedService> services{};
  std::vector<std::string> schedules{};
  std::vector<MigratedSecret> secrets{};
  std::vector<MigratedVolume> volumes{};
  std::string checksum{};  // It leaves out the values of secrets and the target's agents.
  CLUSTER_FIELDS(project, services, schedules, secrets, volumes, checksum)
  friend bool operator==(const ProjectContents&, const ProjectContents&) = default;
};

// The response is MigrationRows.
struct GetMigrations {
  std::string project{};  // Empty: all that the caller may view.
  CLUSTER_FIELDS(project)
  friend bool operator==(const GetMigrations&, const GetMigrations&) = default;
};
struct MigrationRow {
  MigrationRecord record{};
  std::uint64_t revision = 0;
  CLUSTER_FIELDS(record, revision)
  friend bool operator==(const MigrationRow&, const MigrationRow&) = default;
};
struct MigrationRows {
  std::vector<MigrationRow> rows{};
  CLUSTER_FIELDS(rows)
  friend bool operator==(const MigrationRows&, const MigrationRows&) = default;
};

// The response is ProjectReport.
struct DescribeProject {
  std::string project{};
  bool with_secrets = false;  // Adds their values, if the project is migrating from here.
  std::string chunk{};        // Asks instead for a LogChunk with this document of its uploads.
  CLUSTER_FIELDS(project, with_secrets, chunk)
  friend bool operator==(const DescribeProject&, const DescribeProject&) = default;
};
// Asks the target to choose agents for the volumes. The response is ProjectReport.
struct PlanMigration {
  std::string project{};
  std::string lineage{};
  ProjectContents contents{};
  bool awaits_pools = false;  // The client understands `ProjectReport::growth`.
  CLUSTER_FIELDS(project, lineage, contents, awaits_pools)
  friend bool operator==(const PlanMigration&, const PlanMigration&) = default;
};
struct PlannedImage {
  std::string agent{};
  std::string image{};
  CLUSTER_FIELDS(agent, image)
  friend bool operator==(const PlannedImage&, const PlannedImage&) = default;
};
struct ProjectReport {
  MigrationRow migration{};
  ProjectContents contents{};           // A plan has only its volumes.
  std::vector<PlannedImage> images{};   // Only in a plan: agents will need these.
  std::vector<std::string> problems{};  // These prevent a migration.
  std::vector<std::string> risks{};     // These prevent one that is not forced.
  std::vector<std::string> warnings{};
  std::string absent{};  // Names an agent whose tasks and volumes are unknown.
  std::string batch{};   // Names a job that has to end before the services stop.
  std::string task{};    // Names a task that has not ended.
  // Only in a plan: what lacks room until pools add machines, which they do for an installed
  // project. Volumes whose copy has not begun then have no agent.
  std::string growth{};
  CLUSTER_FIELDS(migration, contents, images, problems, risks, warnings, absent, batch, task,
                 growth)
  friend bool operator==(const ProjectReport&, const ProjectReport&) = default;
};

// Enters a state. The response is Done, or `conflict` unless the record has this revision.
struct ChangeMigration {
  std::string project{};
  std::uint64_t revision = 0;
  MigrationState state = MigrationState::none;
  // These four are for `copying` and `receiving`.
  std::string id{};
  std::string peer{};
  std::string lineage{};
  bool is_return = false;
  ProjectContents contents{};  // `receiving` installs them, and `released` has their checksum.
  bool purges = false;         // `discarded` also removes a project that the migration has created.
  bool is_forced = false;      // Aborts or starts without the other cluster's consent.
  CLUSTER_FIELDS(project, revision, state, id, peer, lineage, is_return, contents, purges,
                 is_forced)
  friend bool operator==(const ChangeMigration&, const ChangeMigration&) = default;
};

inline RequestDescriptor descriptor_of(const GetMigrations&) {
  static constexpr MethodRoute routes[] = {
      {.http = "GET migrations",
       .call = "migrations",
       .summary = "List the migrations from and to this cluster"}};
  return {.effect = only_reads(),
          .is_json = true,
          .permission = for_some(Right::view, "list migrations"),
          .routes = {"Projects", routes}};
}

inline RequestDescriptor descriptor_of(const DescribeProject&) {
  static constexpr MethodRoute routes[] = {
      {.http = "GET projects/{name}/export",
       .call = "export_project",
       .summary = "Get a project's services and schedules as job files"}};
  return {.effect = only_reads(),
          .is_json = true,
          .permission = for_object(Right::run),
          .routes = {"Projects", routes}};
}

inline RequestDescriptor descriptor_of(const PlanMigration&) {
  return {.effect = only_reads(),
          .is_json = true,
          .permission = for_object(),
          .no_route = "a migration needs the credentials of two clusters"};
}

inline RequestDescriptor descriptor_of(const ChangeMigration&) {
  return {.effect = changes_despite_migration(),
          .is_json = true,
          .permission = for_object(),
          .no_route = "a migration needs the credentials of two clusters"};
}

// These messages, and the union members of `AdminMessage` that encode them.
using MigrationRequests =
    NamedTypes<Named<"getMigrations", GetMigrations>, Named<"describeProject", DescribeProject>,
               Named<"planMigration", PlanMigration>, Named<"changeMigration", ChangeMigration>>;
using MigrationAnswers =
    NamedTypes<JsonAnswer<"migrations", MigrationRows>, JsonAnswer<"projectReport", ProjectReport>>;
template <In<MigrationRequests, MigrationAnswers> T>
inline constexpr bool is_admin_body<T> = true;

}  // namespace cluster::wire
