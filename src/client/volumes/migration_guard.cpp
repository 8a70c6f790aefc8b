#include "client/volumes/migration_guard.hpp"

#include "api/wire/migration_messages.hpp"
#include "base/reasons/reasons.hpp"
#include "client/lookups/missing_feature.hpp"
#include "cluster/project_names.hpp"

namespace cluster::calls {
namespace {

Result<ProjectGate> read_project_gate(const Call& call, const std::string& project) {
  const auto found = call.ask<wire::MigrationRows>(wire::GetMigrations{project}).get();
  if (!found && is_feature_unused(found.error())) return ProjectGate::open;
  if (!found) return found.error();
  return found->rows.empty() ? ProjectGate::open : gate_of(found->rows.front().record);
}

}  // namespace

Result<void> unless_migrating(const VolumeContext& context, const std::string& name,
                              const std::function<Result<void>()>& replace) {
  const std::string project(project_of_name(name));
  if (project.empty()) return replace();
  const auto check = [call = context.call, project]() -> Result<void> {
    const auto gate = read_project_gate(call, project);
    if (!gate) return gate.error();
    if (*gate == ProjectGate::open) return {};
    return reasons::project_migrating
        .of("project " + project +
            " is migrating or has migrated, so this data would stay "
            "behind; finish or abort the migration, and repeat this where the project runs")
        .with("project", project)
        .as(Errc::failed);
  };
  context.agents.guard_commit(check);
  Result<void> done = check();
  if (done) done = replace();
  if (!done) return done;
  const auto gate = read_project_gate(context.call.detached(), project);
  if (!gate) {
    context.agents.observer().on_warning(
        "check with `cluster migrations` that the project has not migrated meanwhile: " +
        gate.error().context);
  } else if (*gate == ProjectGate::fenced) {
    return reasons::project_migrating
        .of("a migration has stopped project " + project +
            " meanwhile, and may have "
            "copied the earlier data; repeat this where the project runs afterwards")
        .with("project", project)
        .as(Errc::failed, Outcome::maybe);
  }
  return {};
}

}  // namespace cluster::calls
