#include "adapters/marathon/app_ownership.hpp"

#include <set>

#include "api/model/host_privileges.hpp"
#include "api/model/project_scope.hpp"
#include "base/task/spec_rules.hpp"

namespace cluster::marathon {
namespace {

bool names_host_network(const Json& definition) {
  const auto is = [&](const char* path, const char* mode) {
    const Json::json_pointer place(path);
    return definition.contains(place) && definition.at(place) == mode;
  };
  return is("/networks/0/mode", "host") || is("/container/docker/network", "HOST");
}

bool may_use_host(const TeamScope& scope, const JobSpec& job) {
  return scope.rights.allows(Right::host, {.role = role_of(job), .job = job.name, .is_job = true});
}

// Marathon writes the mode "host" into every app without networks. So it asks for no privilege in a
// team's definitions, nor when clients send a confined app back.
bool wants_host_network(const TeamScope& scope, const App* current, const JobSpec& job) {
  if (current != nullptr && current->job != nullptr && has_confined_stage(current->job->spec))
    return false;
  return scope.roles_for(job.name).empty() || may_use_host(scope, job);
}

// Clients connect to the `host` and the `ports` of a task. On the task network these lead only to
// confined tasks, so other apps with ports keep their mode.
void join_project(const TeamScope& scope, JobSpec& job) {
  const NetworkMode defined = job.stages.front().settings.network.mode;
  job = *qualified(job, scope.project);
  NetworkSettings& network = job.stages.front().settings.network;
  JobSpec admitted = job;
  if (scope.confines) confine_job(admitted);
  if (network.ports.empty() || has_confined_stage(admitted)) return;
  if (!scope.confines || may_use_host(scope, job)) network.mode = defined;
}

}  // namespace

void assign_to_team(const TeamScope& scope, const App* current, const Json& definition,
                    ConvertedService& service) {
  StageSpec& stage = service.job.stages.front();
  // An app stays with its team when an administrator changes it.
  const std::string team = current != nullptr && !current->team.empty()
                               ? current->team
                               : scope.implied_role(service.job.name);
  if (stage.settings.role.empty()) stage.settings.role = team;
  if (!scope.project.empty()) return join_project(scope, service.job);
  if (!team.empty() && rules::is_role_within(stage.settings.role, team))
    service.settings.notes[team_note] = team;
  if (names_host_network(definition) && wants_host_network(scope, current, service.job))
    service.job.host_network_stages = {stage.name};
}

std::optional<HttpResponse> refusal_of_role(const TeamScope& scope, const std::string& id,
                                            const JobSpec& assigned) {
  const std::string& role = role_of(assigned.stages.front());
  const std::string start = "App '" + id + "' has the role " + role + ", but ";
  const std::string advice = "; leave out `role` and `acceptedResourceRoles`";
  if (!rules::is_role_within(role, scope.project_role)) {
    return refusal(
        403, start + "project " + scope.project + " has the role " + scope.project_role + advice);
  }
  const std::set<std::string> usable = scope.roles_for(assigned.name);
  if (usable.empty() || scope.may_run(assigned.name, role)) return std::nullopt;
  std::string list;
  for (const std::string& one : usable) list += (list.empty() ? "" : ", ") + one;
  return refusal(403, start + "you may use only " + list +
                          (usable.size() == 1 ? advice : "; set `role` to one of these"));
}

}  // namespace cluster::marathon
