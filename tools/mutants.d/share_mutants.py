"""Mutants for the shares that teams have of the cluster's limits; mutants.py describes the fields."""

SHARES = ("operator/shares_test",)

MUTANTS = [
    ("teams use the administrators' reserve", "src/master/state/shared_limits.cpp",
     "return all - all / 10;", "return all;", (), SHARES),
    ("concurrent requests pass a share together", "src/master/state/share_ledger.cpp",
     "*own + claim.amount,", "claim.amount,", (), SHARES),
    ("one project's tasks push all others out of the history", "src/master/state/history_shares.cpp",
     "if (batch == 0) return;", "if (batch <= kept) return;", (), ("jobs/lifetime_test",)),
]
