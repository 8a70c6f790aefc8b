#include "agentlib/restart_rule.hpp"

#include "api/wire/spec_codec.hpp"
#include "base/task/container_selection.hpp"
#include "base/task/exit_rules.hpp"

namespace cluster::agentlib {
namespace {

ExitRule exit_rule_of_command(const TaskRow& row) {
  const auto spec = wire::decode_task_spec(row.spec.view());
  if (!spec || !spec->command.environment.contains(exit_rules_variable)) return {};
  return find_exit_rule(spec->command.environment.at(exit_rules_variable), main_container);
}

}  // namespace

void note_run_start(TaskRow& row, const TaskPolicy& policy, WallTime now) {
  // A time limit needs the first start, from which the rule then counts too.
  if (policy.restart.restarts_max == 0 || policy.time_max > Duration()) return;
  if (exit_rule_of_command(row).decides_restarts()) row.started_at = now;
}

bool rule_allows_restart(const TaskRow& row, const TaskEnd& end, WallTime now) {
  const ExitRule rule = exit_rule_of_command(row);
  if (!rule.decides_restarts()) return true;
  const bool has_ended_itself = end.reason != "container_failed" && row.status.reason.empty();
  if (!has_ended_itself || !end.exit || row.started_at == WallTime()) return false;
  const WallTime ended_at = end.at == WallTime() ? now : end.at;
  return rule.restarts_after(ended_at - row.started_at, end.exit->code, end.exit->signal);
}

}  // namespace cluster::agentlib
