#include "agentlib/restart_rule.hpp"

#include "base/task/exit_rules.hpp"

namespace cluster::agentlib {

void note_run_start(TaskRow& row, const TaskPolicy& policy, WallTime now) {
  // A time limit needs the first start, from which the rule then counts too.
  if (policy.restart.restarts_max == 0 || policy.time_max > Duration()) return;
  if (policy.restart.run_min > Duration()) row.started_at = now;
}

bool rule_allows_restart(const TaskRow& row, const TaskPolicy& policy, const TaskEnd& end,
                         WallTime now) {
  const ExitRule rule{
      .run_min = std::chrono::ceil<std::chrono::milliseconds>(policy.restart.run_min),
      .final_codes = policy.restart.final_codes};
  if (!rule.decides_restarts()) return true;
  const bool has_ended_itself = end.reason != "container_failed" && row.status.reason.empty();
  if (!has_ended_itself || !end.exit || row.started_at == WallTime()) return false;
  const WallTime ended_at = end.at == WallTime() ? now : end.at;
  return rule.restarts_after(ended_at - row.started_at, end.exit->code, end.exit->signal);
}

}  // namespace cluster::agentlib
