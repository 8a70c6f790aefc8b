"""Mutants of the rules by which waiting jobs end with their clients."""

RULES = "src/master/operator/requests/abandoned_jobs.cpp"
TESTS = ("operator/abandoned_jobs_test",)

MUTANTS = [
    ("a short wait cancels a longer one", RULES, "std::max(found->second.until, until)", "until", (), TESTS),
    ("a new leader abandons jobs at once", RULES, "activity.has_changed || ", "", (), TESTS),
]
