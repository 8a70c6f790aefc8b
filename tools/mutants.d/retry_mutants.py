"""Mutants of corrected and partial retries, and of held batches. mutants.py explains the fields."""

RETRIES = "src/master/state/apply_retries.cpp"
STATE = ("registry/retries_test",)

MUTANTS = [
    ("a retry drops the results of chosen tasks", RETRIES,
     "(is_chosen && (is_named || !has_succeeded))", "(is_chosen && (is_named || count > 0))", (), STATE),
    ("a retry drops results of the named stage that were not chosen", RETRIES,
     "if (is_whole || (", "if (is_whole || is_named || (", (), STATE),
    ("a correction gives a result another input", RETRIES,
     " && input_of(is, index) == input_of(was, index)", "", (), STATE),
    ("a correction gives results to another role", RETRIES, "role_of(is) != role_of(was)", "false", (), STATE),
    ("a held batch launches tasks", "src/master/state/apply_batches.cpp",
     '  if (job.is_held) return "the job is held";\n', "", (), STATE),
]
