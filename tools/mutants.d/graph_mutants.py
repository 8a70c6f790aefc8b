"""Mutants of handlers, clean-up and skipped stages. mutants.py explains the fields."""

BATCHES = "src/master/state/apply_batches.cpp"
MODEL = ("jobs/graph_model_test",)

MUTANTS = [
    ("a handler undoes a stage that never began", BATCHES,
     " && (is_failed || is_failure_hook(spec))", "", (), MODEL),
    ("a stopped job that never began cleans up", BATCHES,
     "has_begun && !command.skips_cleanup", "has_begun || !command.skips_cleanup", (), MODEL),
    ("a clean-up overtakes the work behind a skipped stage", "src/master/jobs/instance_demand.cpp",
     "!other.has_outcome || other.running > 0", "!other.has_outcome", (), MODEL),
    ("a stage is skipped although older masters fail it", BATCHES,
     "  if (!skips_work()) return {stage, Outcome::failed};\n", "", (), ("registry/batches_test",)),
]
