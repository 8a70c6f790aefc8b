"""Mutants of the rules by which a team's removal spares other teams, and leaves nothing to its successor."""

APPLY = "src/master/state/apply_teams.cpp"
STATE = ("registry/teams_test",)
HISTORY = ("jobs/lifetime_test",)
CLIENT = ("client/teams_test",)

MUTANTS = [
    ("a member of two teams loses the tokens with one", "src/master/state/teams.cpp", "ranges::all_of", "ranges::any_of", (), STATE),
    ("a team that keeps its data loses its history", APPLY, "if (stage == TeamState::deleted) forget", "forget", (), HISTORY),
    ("a deleted team takes the jobs of others along", APPLY, "is_role_within(role_of(job.spec), team)",
     'is_role_within(role_of(job.spec), "")', (), HISTORY),
    ("a late removal closes the successor's project", "src/client/teams/team_removal.cpp",
     "{.expected_revision = project.revision}", "{}", (), CLIENT),
]
