"""Mutants of kept and gathered room. mutants.py explains the fields."""

KEPT = "src/master/jobs/held/kept_rooms.cpp"
GATHERING = "src/master/jobs/held/gathering.cpp"
TESTS = ("jobs/starvation_test",)

MUTANTS = [
    ("a new leader forgets the room of an instance", KEPT, "if (past < time_max)", "if (past > time_max)", (), TESTS),
    ("room is held behind a task that never ends", GATHERING, "task.launched_at < launched_from || ", "", (), TESTS),
    ("room is held beyond a role's limit", GATHERING, "      if (used > limit) return false;\n", "", (), TESTS),
]
