"""Mutants of the rules that keep a team's priorities and ports from other teams."""

TESTS = ("jobs/between_teams_test",)

MUTANTS = [
    ("a team's priority preempts other teams", "src/master/state/team_importance.hpp",
     " && seen < waiting_importance_for(state, spec, role)", "", (), TESTS),
    ("a team may take an agent's ports", "src/master/port_quota.cpp", "count_ports(its->total) / 2", "count_ports(its->total)", (), TESTS),
]
