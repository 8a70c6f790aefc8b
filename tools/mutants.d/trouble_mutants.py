"""Mutants of drains, cancelled tasks and the events of running tasks. mutants.py explains the fields."""

AGENTS = "src/master/state/apply_agents.cpp"
JUDGE = ("sim/trouble_test",)

MUTANTS = [
    ("a drain has a deadline that older masters ignore", AGENTS,
     "has_deadlines = state_.format_ >= registry::format_of_drain_deadlines", "has_deadlines = true", (), ("registry/format_test",)),
    ("the kill of a cancelled drain costs an attempt", AGENTS,
     "    if (task.status.reason == reason_agent_draining) return true;\n", "", (), JUDGE),
    ("an operator's kill counts as part of a drain", AGENTS,
     "    if (task.status.reason == reason_operator) return false;\n", "", (), JUDGE),
    ("the drain time of services ends batches before their deadline", "src/master/controllers/services/upkeep.cpp",
     "    if (registry::awaits_drain_deadline(state_.tables(), task)) continue;\n", "", (), JUDGE),
    ("a kill cancels one task although older masters fail its array", "src/master/state/apply_jobs.cpp",
     "state_.format_ >= registry::format_of_cancelled_tasks", "state_.format_ > 0", (), ("registry/format_test",)),
    ("a new leader repeats OOM kills", "src/master/history/task_reports.cpp",
     "  if (!last && trouble::may_have_event(state, *task, trouble::task_oom_killed)) return;\n", "", (), JUDGE),
]
