// `ProjectApi::remove_team`. One entry ends the members' access. Each later step acts on what is
// left, so a repeated call continues an interrupted one. The steps find the team by its role, which
// no later team of its name has.
#include <chrono>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "api/wire/protection_messages.hpp"
#include "api/wire/resource_messages.hpp"
#include "api/wire/schedule_messages.hpp"
#include "api/wire/service_messages.hpp"
#include "api/wire/task_messages.hpp"
#include "api/wire/team_messages.hpp"
#include "base/reasons/reasons.hpp"
#include "client/steps/call_host.hpp"
#include "client/steps/on_thread.hpp"
#include "client/teams/projects.hpp"

namespace cluster::calls {
namespace {

constexpr Duration team_poll_interval = std::chrono::milliseconds(250);

std::vector<wire::AdminBody> requests_to_stop(const wire::TeamRemains& left) {
  std::vector<wire::AdminBody> all;
  for (const std::string& name : left.schedules)
    all.emplace_back(
        wire::ChangeScheduleRequest{.name = name, .action = wire::ScheduleAction::remove});
  for (const std::string& name : left.services)
    all.emplace_back(
        wire::ChangeServiceRequest{.name = name, .action = wire::ServiceAction::remove});
  for (const std::string& id : left.jobs) all.emplace_back(wire::AbortJobRequest{JobId(id)});
  for (const std::string& id : left.frameworks)
    all.emplace_back(wire::RemoveFrameworkRequest{FrameworkId(id)});
  for (const std::string& name : left.bookings)
    all.emplace_back(wire::ChangeBookingRequest{.booking = {.name = name}, .is_removal = true});
  return all;
}

// Says why a project was not released with its data.
Error reserved_project_error(const Client& client, const ProjectInfo& project) {
  const std::string start = "the name " + project.name + " stays reserved, because ";
  const auto agents = client.agent_api().list().get();
  if (!agents) return agents.error();
  for (const AgentInfo& agent : *agents) {
    if (agent.is_connected || agent.state == AgentPresence::gone) continue;
    return {Errc::unreachable, start + "agent " + agent.hostname +
                                   " is away and may have its data; wait for it, or give it up "
                                   "with `cluster agents gone`"};
  }
  const auto list = client.with_project(project.name).volume_api().list().get();
  if (!list) return list.error();
  if (list->volumes.empty()) return {Errc::unreachable, start + "an agent has not responded"};
  return {Errc::failed, start + "the volume " + list->volumes.front().name +
                            " has `keep`; `cluster volumes remove` deletes it"};
}

struct TeamRemoval {
  // Takes one step. Returns true when nothing is left.
  Result<bool> round() {
    const auto found = call.ask<wire::TeamRows>(wire::GetTeams{.role = request.role}).get();
    if (!found) return found.error();
    if (found->rows.empty()) return true;
    const wire::TeamRow& team = found->rows.front();
    if (team.state == TeamState::active)
      return Error{Errc::conflict, "team " + team.name + " was brought back meanwhile"};
    for (const ProjectInfo& project : team.projects) {
      if (project.state != ProjectState::removed) return remove(project, {});
    }
    if (team.remains.has_work) {
      if (auto sent = send_removals(call, requests_to_stop(team.remains)); !sent)
        return sent.error();
      return steps.wait({}, {.interval = team_poll_interval});
    }
    if (request.volumes) {
      for (const ProjectInfo& project : team.projects) {
        if (!emptied.contains(project.name))
          return remove(project, {.volumes = true, .backups = request.backups});
      }
      if (!team.projects.empty()) return reserved_project_error(client, team.projects.front());
    }
    // These backups belong to projects that were removed earlier.
    std::vector<wire::AdminBody> backups;
    for (const wire::TeamBackup& one : team.remains.backups) {
      if (request.backups)
        backups.emplace_back(wire::RemoveRecoveryPointsRequest{one.volume, one.id});
    }
    auto done = send_removals(call, std::move(backups));
    request.action = wire::TeamAction::finish;
    if (done) done = call.change<void>(request, {}).get();
    return done ? Result<bool>(true) : done.error();
  }

  // The revision protects a later project of this name. After a conflict, the next round decides.
  Result<bool> remove(const ProjectInfo& project, RemoveProjectOptions how) {
    const auto done = client.project_api()
                          .remove(project.name, how, {.expected_revision = project.revision})
                          .get();
    if (done && how.volumes) emptied.insert(project.name);
    if (done) return false;
    if (done.error().code != Errc::conflict && done.error().code != Errc::not_found)
      return done.error();
    return steps.wait({});
  }

  const Call& call;
  const Client& client;
  StepRunner& steps;
  wire::ChangeTeamRequest request;
  std::set<std::string> emptied{};
};

Result<void> remove_team_call(const Call& call, const Client& client, const std::string& name,
                              const RemoveTeamOptions& options) {
  if (options.backups && !options.volumes)
    return Error{Errc::invalid_argument,
                 "backups are deleted only with their volumes; add --volumes"};
  const auto found = call.ask<wire::TeamRows>(wire::GetTeams{.name = name}).get();
  if (!found) return found.error();
  if (found->rows.empty() || name.empty()) return reasons::not_found("team", name);
  const wire::TeamRow& team = found->rows.front();
  if (!options.id.empty() && options.id != team.id)
    return Error{Errc::conflict, "team " + name + " has the id " + team.id + ", not " + options.id};
  const wire::ChangeTeamRequest request{.name = team.name,
                                        .role = team.role,
                                        .action = wire::TeamAction::remove,
                                        .volumes = options.volumes,
                                        .backups = options.backups};
  // A team that is stored only as grants needs a record first.
  const wire::ChangeTeamRequest store{.name = team.name, .role = team.role};
  if (team.id.empty()) {
    if (auto stored = call.change<void>(store, {}).get(); !stored) return stored;
  }
  if (auto begun = call.change<void>(request, {}).get(); !begun) return begun;
  CallHost<> host(call);
  StepRunner steps(host);
  steps.set_begun();
  steps.advise("the members have lost their access, and the same command continues",
               Outcome::maybe);
  TeamRemoval removal{call, client, steps, request};
  return steps.run({{.round = [&] { return removal.round(); }}});
}

}  // namespace
}  // namespace cluster::calls

namespace cluster {

Op<void> Client::ProjectApi::remove_team(std::string name, RemoveTeamOptions removal) const {
  return calls::start_on_thread(
      client_, calls::remove_team_call,
      ClientAccess::borrow(client_, client_.options_.cancel).with(client_.options_),
      std::move(name), std::move(removal));
}

}  // namespace cluster
