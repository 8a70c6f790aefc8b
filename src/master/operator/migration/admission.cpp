#include "master/operator/migration/admission.hpp"

#include <string>
#include <string_view>

#include "api/wire/access_messages.hpp"
#include "api/wire/project_messages.hpp"
#include "api/wire/schedule_messages.hpp"
#include "api/wire/service_messages.hpp"
#include "api/wire/task_messages.hpp"
#include "master/operator/migration/contents.hpp"
#include "master/state/project_gate.hpp"
#include "master/state/projects.hpp"

namespace cluster::operators {
namespace {

struct GatedChange {
  std::string_view project{};
  bool is_removal = false;
};

GatedChange gated_change_of(const wire::AdminBody& body, const ClusterState& state) {
  if (const auto* it = body.get_if<wire::SubmitJobRequest>())
    return {project_of_name(it->job.id.value())};
  if (const auto* it = body.get_if<wire::RetryJobRequest>())
    return {project_of_name(it->job.value())};
  if (const auto* it = body.get_if<wire::DeployRequest>()) return {project_of_name(it->job.name)};
  if (const auto* it = body.get_if<wire::SetSecretRequest>()) return {project_of_name(it->name)};
  if (const auto* it = body.get_if<wire::RemoveSecretRequest>())
    return {project_of_name(it->name), true};
  if (const auto* it = body.get_if<wire::ChangeScheduleRequest>())
    return {project_of_name(it->name), it->action == wire::ScheduleAction::remove};
  if (const auto* it = body.get_if<wire::ChangeServiceRequest>()) {
    return {project_of_name(it->name), it->action == wire::ServiceAction::remove ||
                                           it->action == wire::ServiceAction::forget_volume};
  }
  if (const auto* it = body.get_if<wire::ChangeProjectRequest>()) {
    return {it->name, it->action == wire::ProjectAction::remove ||
                          it->action == wire::ProjectAction::release};
  }
  if (const auto* it = body.get_if<wire::StopJobRequest>()) {
    // A migration waits for batches, so stopping one is always possible.
    const JobRecord* job = state.find(it->job);
    if (job == nullptr || !job->spec.service.empty())
      return {project_of_name(it->job.value()), true};
  }
  return {};
}

}  // namespace

Result<void> check_project_gate(const wire::AdminBody& body, const ClusterState& state) {
  using enum MigrationState;
  const GatedChange change = gated_change_of(body, state);
  if (change.project.empty()) return {};
  const auto migration = find_migration(state, std::string(change.project));
  const MigrationState now = migration ? migration->record.info.state : none;
  // The record must outlive an unfinished migration, whose other cluster relies on it.
  const bool removes_record =
      change.is_removal && body.is<wire::ChangeProjectRequest>() && now == copying;
  if (registry::project_gate(state.tables(), change.project) == ProjectGate::open &&
      !removes_record)
    return {};
  if (change.is_removal && (now == migrated || now == discarded)) return {};
  // A target whose source is lost can remove the project, but no part of one that may still start.
  const auto project = registry::find_project(state.tables(), change.project);
  if (change.is_removal && now == receiving && project &&
      (project->is_removed || body.is<wire::ChangeProjectRequest>()))
    return {};
  return registry::migration_error(change.project);
}

}  // namespace cluster::operators
