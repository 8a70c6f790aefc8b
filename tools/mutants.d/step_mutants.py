"""Mutants of the client's step runner. mutants.py explains the fields."""

RUNNER = "src/client/steps/step_runner.cpp"
TESTS = ("client/step_runner_test",)

MUTANTS = [
    ("a step that is done runs again", RUNNER, "!is_done || *is_done", "!is_done", (), TESTS),
    ("a step that consumes a stream is retried", RUNNER, "step.retry == StepRetry::failover && ", "", (), TESTS),
    ("a cancellation interrupts the last steps", RUNNER, " && !step.ignores_cancel", "", (), TESTS),
]
