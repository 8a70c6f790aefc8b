"""Mutants of the entries that launch or end many tasks. mutants.py explains the fields."""

APPLY = "src/master/state/apply_task_batches.cpp"
BATCHER = "src/master/parts/task_batcher.cpp"
STATE = ("registry/task_batches_test",)
LEADER = ("master/task_batcher_test",)

MUTANTS = [
    ("a batch of ends forgets a task that can be resumed", APPLY,
     " || registry::is_resumable(state_, *task)", "", (), STATE),
    ("a batch of ends acknowledges for a framework", APPLY,
     " || event.framework != jobs_framework()", "", (), STATE),
    ("a task gets the spec of its sibling", APPLY,
     "    row.spec_patch = *std::move(patch);\n", "", (), STATE),
    ("a command overtakes a batch of tasks", BATCHER,
     "  flush();  // The command must not overtake the batch.\n", "", (), LEADER),
    ("one refused launch fails its whole batch", BATCHER,
     "if (refused.empty()) return", "if (refused.empty() || !of_entry) return", (), LEADER),
]
