"""Mutants of the rules that protect the secrets and volumes of privileged workloads."""

RULES = "src/master/state/privileged_inputs.cpp"
TESTS = ("registry/privileged_inputs_test",)

MUTANTS = [
    ("a later instance writes a privileged task's volume", RULES, "side == InputSide::writer", "false", (), TESTS),
    ("a denial names a hidden reader", RULES, "access.allows(caller, Right::view, reader)", "true", (), TESTS),
]
