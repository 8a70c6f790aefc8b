"""Mutants of reclaimed capacity. mutants.py explains the fields."""

LOANS = "src/allocator/loans.cpp"
TESTS = ("jobs/reclaim_test",)

MUTANTS = [
    ("a task that has ended still lends", LOANS, "loan.idle - ended", "loan.idle - 0 * ended", (), TESTS),
    ("a lower estimate takes a lender's room", LOANS, "std::max(kept, ", "std::min(kept, ", (), TESTS),
    ("a new leader forgets what was lent", LOANS, "std::max(wanted, -unheld(agent, loan))", "wanted", (), TESTS),
    ("tasks on reclaimed capacity are preempted in vain", "src/master/jobs/held/eviction_search.cpp",
     "if (gain_max) {", "if (gain_max && victims.empty()) {", (), TESTS),
    ("a blocked service overlooks new best-effort tasks", "src/master/jobs/blocked_classes.cpp",
     "  if (allocator.has_best_effort()) on({Kind::victims});\n", "", (), TESTS),
    ("a new leader preempts borrowers before their agent reports", "src/master/parts/agents_load.cpp",
     "  if (parts_.allocator.has_best_effort()) estimate.emplace();\n", "", (), ("sim/trouble_test",)),
]
