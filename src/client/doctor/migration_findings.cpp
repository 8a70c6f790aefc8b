#include "client/doctor/migration_findings.hpp"

#include <fmt/format.h>

#include <string>

#include "api/wire/migration_messages.hpp"
#include "cluster/text.hpp"

namespace cluster::calls {
namespace {

// Returns null if the migration is over.
const char* effect_of_migration(MigrationState state) {
  using enum MigrationState;
  switch (state) {
    case copying: return "it still runs here";
    case draining: return "its schedules and changes are suspended";
    case stopping: return "it is down";
    case released: return "it is down unless the target has started it";
    case receiving: return "it does not run here yet";
    case starting: return "it has started here";
    default: return nullptr;
  }
}

Finding finding_of_migration(const MigrationInfo& info, WallTime now) {
  using enum MigrationState;
  const bool is_target = info.state >= receiving;
  const bool is_down = info.state == stopping || info.state == released;
  Finding finding{
      .severity = is_down ? FindingSeverity::broken : FindingSeverity::soon,
      .what =
          fmt::format("The migration of project {} {} cluster {} is unfinished ({} for {}): {}.",
                      info.project, is_target ? "from" : "to", info.peer, word_of(info.state),
                      age_text(now - info.changed_at), effect_of_migration(info.state)),
      .todo = {
          "Unless the migrate command is still running, repeat it in the source. With --abort, "
          "it lets the project run there again."}};
  if (is_target) {
    finding.todo.push_back(fmt::format(
        "If the source is lost, `cluster migrate {} --take-over` finishes the migration here.",
        info.project));
  }
  if (info.state == receiving)
    finding.todo.emplace_back(
        "If the source runs the project and knows no migration, remove the project here.");
  return finding;
}

}  // namespace

Op<std::vector<Finding>> check_migrations(Call call) {
  std::vector<Finding> findings;
  const wire::GetMigrations request;
  const auto migrations = co_await call.ask<wire::MigrationRows>(request);
  if (!migrations) co_return migrations.error();
  for (const wire::MigrationRow& row : migrations->rows) {
    if (effect_of_migration(row.record.info.state) != nullptr)
      findings.push_back(finding_of_migration(row.record.info, call.host().wall_now()));
  }
  co_return findings;
}

}  // namespace cluster::calls
