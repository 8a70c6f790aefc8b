#include "master/operator/migration/admission.hpp"

#include "master/state/project_gate.hpp"
#include "master/state/projects.hpp"

namespace cluster::operators {

Result<wire::MigrationRow> find_migration(const ClusterState& state, const std::string& project) {
  const auto stored = documents::migrations.find(state, project);
  if (stored.exists() && !stored) return stored.result().error();
  return wire::MigrationRow{.record = stored.or_empty(), .revision = stored.revision()};
}

Result<void> check_project_gate(const wire::AdminBody& body, const ClusterState& state) {
  using enum MigrationState;
  using wire::ProjectEffect;
  const wire::RequestDescriptor request = wire::describe_request(body);
  const wire::RequestEffect& effect = request.effect;
  if (effect.change == ProjectEffect::none || effect.project.empty()) return {};
  if (effect.change == ProjectEffect::job_stop) {
    const JobRecord* job = state.find(JobId(request.row.name));
    if (job != nullptr && job->spec.service.empty()) return {};
  }
  const bool is_removal =
      effect.change != ProjectEffect::addition && effect.change != ProjectEffect::update;
  const bool removes_project = effect.change == ProjectEffect::project_removal;
  const auto migration = find_migration(state, effect.project);
  const MigrationState now = migration ? migration->record.info.state : none;
  // The record must outlive an unfinished migration, whose other cluster relies on it.
  const bool removes_record = removes_project && now == copying;
  if (registry::project_gate(state.tables(), effect.project) == ProjectGate::open &&
      !removes_record)
    return {};
  if (is_removal && (now == migrated || now == discarded)) return {};
  // A target whose source is lost can remove the project, but no part of one that may still start.
  const auto project = registry::find_project(state.tables(), effect.project);
  if (is_removal && now == receiving && project && (project->is_removed || removes_project))
    return {};
  return registry::migration_error(effect.project);
}

}  // namespace cluster::operators
