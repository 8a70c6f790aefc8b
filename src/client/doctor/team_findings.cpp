#include "client/doctor/team_findings.hpp"

#include "api/wire/team_messages.hpp"

namespace cluster::calls {
namespace {

Finding finding_of_team_removal(const wire::TeamRow& team) {
  return {.severity = FindingSeverity::soon,
          .what = "The removal of team " + team.name + " is unfinished, so its work may still run.",
          .todo = {"Unless it is still running, repeat `cluster teams remove " + team.name +
                       (team.state == TeamState::deleting ? " --volumes`." : "`."),
                   "It waits for the tasks of the role " + team.role + " in `cluster tasks`."}};
}

Finding finding_of_empty_team(const wire::TeamRow& team) {
  return {.severity = FindingSeverity::advice,
          .what = "Team " + team.name + " has no project, but its members can create it again.",
          .todo = {"If the team has ended, run `cluster teams remove " + team.name + "`."}};
}

}  // namespace

Op<std::vector<Finding>> check_team_removals(Call call) {
  std::vector<Finding> findings;
  const wire::GetTeams request;
  const auto teams = co_await call.ask<wire::TeamRows>(request);
  if (!teams) co_return teams.error();
  for (const wire::TeamRow& team : teams->rows) {
    if (team.state == TeamState::removing || team.state == TeamState::deleting)
      findings.push_back(finding_of_team_removal(team));
    if (team.state == TeamState::active && team.projects.empty() && !team.members.empty())
      findings.push_back(finding_of_empty_team(team));
  }
  co_return findings;
}

}  // namespace cluster::calls
