"""Mutants of the rules that keep a team's priorities and ports from other teams."""

TESTS = ("jobs/between_teams_test",)

MUTANTS = [
    ("a team's priority preempts other teams", "src/master/state/team_importance.cpp",
     " && seen < waiting_importance_for(state, spec, role)", "", (), TESTS),
    ("a team may take all ports", "src/master/port_quota.cpp", "allocator.total_ports() / 2", "allocator.total_ports()", (), TESTS),
]
