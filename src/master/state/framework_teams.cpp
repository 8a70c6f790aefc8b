#include "master/state/framework_teams.hpp"

#include <algorithm>
#include <compare>
#include <cstdint>
#include <optional>
#include <set>
#include <utility>

#include "base/task/framework_volumes.hpp"
#include "cluster/project_names.hpp"
#include "cluster/rules.hpp"
#include "formats/state_rules.hpp"
#include "master/state/access_control.hpp"
#include "master/state/access_objects.hpp"
#include "master/state/host_policy.hpp"
#include "master/state/project_gate.hpp"
#include "master/state/projects.hpp"

namespace cluster::registry {
namespace {

struct FrameworkTeam {
  std::string project{};  // It is empty for the default project.
  std::string role{};
  friend auto operator<=>(const FrameworkTeam&, const FrameworkTeam&) = default;
};
using FrameworkTeams = std::set<FrameworkTeam>;

// A framework without an id yet needs a grant for all names of its project.
AccessObject object_of_identity(const FrameworkIdentity& framework) {
  const std::string& id = framework.id.value();
  return {.role = framework.role, .job = id.empty() ? "*" : name_in_framework(id, id)};
}

bool may_run_framework(const ClusterState& state, const Caller& caller,
                       const FrameworkIdentity& framework) {
  const AccessControl access(state);
  const AccessObject object = object_of_identity(framework);
  if (!access.allows(caller, Right::framework, object)) return false;
  const std::string_view project = project_of_framework(framework.id.value());
  if (project.empty() || access.allows(caller, Right::run, object)) return true;
  // A wider grant of only `framework` must not open the volumes and networks of all projects.
  const auto has_framework = [](const std::string& name) {
    return rights_named(name).has(Right::framework);
  };
  for (const auto& [id, grant] : state.grants()) {
    if (AccessControl::concerns(grant, caller) && is_in_project(project, grant.job) &&
        std::ranges::any_of(grant.rights, has_framework))
      return true;
  }
  return false;
}

FrameworkIdentity identity_in(const FrameworkTeam& team, const FrameworkId& id) {
  return {FrameworkId(framework_id_in(team.project, id.value())), team.role};
}

// Returns the teams that the caller's grants name, if the framework may run in them.
FrameworkTeams teams_for(const ClusterState& state, const Caller& caller,
                         const FrameworkIdentity& asked, bool with_projects) {
  FrameworkTeams teams;
  const auto add = [&](std::string_view project, const std::string& role) {
    FrameworkTeam team{.role = role.empty() || role.ends_with('*') ? "*" : role};
    if (!project.empty() && project != default_project) {
      const auto record = with_projects ? find_project(state.tables(), project) : std::nullopt;
      if (!record || record->is_removed) return;
      if (asked.role != "*" && !rules::is_role_within(asked.role, record->role)) return;
      team = {record->name, record->role};
    }
    if (asked.role != "*") team.role = asked.role;
    if (may_run_framework(state, caller, identity_in(team, asked.id))) teams.insert(team);
  };
  add({}, "*");
  if (caller.workload) add(caller.workload->project, caller.workload->role);
  for (const auto& [id, grant] : state.grants()) {
    if (AccessControl::concerns(grant, caller)) add(project_of_name(grant.job), grant.role);
  }
  return teams;
}

Error ambiguous_team(const FrameworkTeams& teams) {
  std::string list;
  std::string project;
  std::set<std::string> roles;
  for (const FrameworkTeam& team : teams) {
    list += (list.empty() ? "role " : ", role ") + team.role;
    if (!team.project.empty()) list += " of project " + team.project;
    if (project.empty()) project = team.project;
    if (team.role != "*") roles.insert(team.role);
  }
  std::string advice = roles.size() < teams.size() ? "" : "give the framework one of these roles";
  if (!project.empty()) {
    advice += std::string(advice.empty() ? "" : ", or ") +
              "select its project, as `cluster apis env mesos --project " + project +
              "` and the header `Cluster-Project: " + project + "` do";
  }
  return {Errc::invalid_argument,
          "you may run frameworks in several teams (" + list + "); " + advice};
}

Result<FrameworkIdentity> choose_team(const ClusterState& state, const Caller& caller,
                                      const FrameworkIdentity& asked, bool with_projects) {
  const FrameworkRecord* known = state.find(asked.id);
  if (known != nullptr && may_run_framework(state, caller, {known->id, known->role})) {
    // Only those who could also run jobs without a role take a framework out of its role.
    const AccessControl access(state);
    const bool is_member = access.allows(caller, Right::run, object_of(*known)) &&
                           !access.allows(caller, Right::run, object_of_identity(asked));
    const bool stays = asked.role == "*" && (is_member || !may_run_framework(state, caller, asked));
    return FrameworkIdentity{known->id, stays ? known->role : asked.role};
  }
  const FrameworkTeams all = teams_for(state, caller, asked, with_projects);
  FrameworkTeams resumed;
  FrameworkTeams own;
  for (const FrameworkTeam& team : all) {
    const FrameworkIdentity there = identity_in(team, asked.id);
    if (!team.project.empty() && state.find(there.id) != nullptr) resumed.insert(team);
    if (AccessControl(state).allows(caller, Right::run, object_of_identity(there)))
      own.insert(team);
  }
  if (resumed.empty() && known != nullptr && known->state != FrameworkRecord::State::removed)
    return asked;
  for (const FrameworkTeams& teams : {resumed, own, all}) {
    if (teams.contains({.role = asked.role})) return asked;
    if (teams.size() == 1) return identity_in(*teams.begin(), asked.id);
  }
  if (all.empty()) return asked;
  return ambiguous_team(all);
}

Result<FrameworkIdentity> resolve_in_project(const ClusterState& state, const Caller& caller,
                                             FrameworkIdentity framework) {
  // A framework learns of its removal even if its project has ended too.
  const FrameworkRecord* known = state.find(framework.id);
  if (known != nullptr && known->state == FrameworkRecord::State::removed)
    return FrameworkIdentity{known->id, known->role};
  const std::string project(project_of_framework(framework.id.value()));
  const std::string role =
      find_project(state.tables(), project).value_or(ProjectRecord{.role = "*"}).role;
  if (auto refusal = refusal_of_framework(state, caller, {framework.id, role}); !refusal.empty())
    return Error{Errc::permission, std::move(refusal)};
  if (known == nullptr) {
    if (auto problem = problem_of_framework_project(state, framework.id); !problem.empty())
      return Error{Errc::invalid_argument, std::move(problem)};
  }
  if (framework.role == "*") framework.role = role;
  if (rules::is_role_within(framework.role, role)) return framework;
  return Error{Errc::invalid_argument, "the framework's role is " + framework.role +
                                           ", but project " + project + " belongs to role " + role +
                                           "; give it that role, or none"};
}

}  // namespace

Result<FrameworkIdentity> resolve_framework(const ClusterState& state, const Caller& caller,
                                            FrameworkIdentity asked) {
  const std::string id = asked.id.value();
  const std::string in_default = framework_id_in(default_project);
  const std::string chosen_in_default = in_default + "id.";
  if (id == in_default) asked.id = FrameworkId();
  if (id.starts_with(chosen_in_default))
    asked.id = FrameworkId(id.substr(chosen_in_default.size()));
  if (project_of_framework(asked.id.value()).empty()) {
    if (caller.is_trusted || asked.id == jobs_framework()) return asked;
    const bool with_projects =
        !id.starts_with(framework_id_prefix) && (state.format() >= format_of_framework_projects ||
                                                 !may_run_framework(state, caller, asked));
    auto chosen = choose_team(state, caller, asked, with_projects);
    if (!chosen || project_of_framework(chosen->id.value()).empty()) return chosen;
    asked = *std::move(chosen);
  }
  return resolve_in_project(state, caller, std::move(asked));
}

std::string refusal_of_framework(const ClusterState& state, const Caller& caller,
                                 const FrameworkIdentity& framework) {
  const AccessControl access(state);
  const FrameworkRecord* known = state.find(framework.id);
  // With rights for another role nobody may take the framework over.
  const bool is_foreign =
      known != nullptr && !may_run_framework(state, caller, {known->id, known->role});
  if (!is_foreign && may_run_framework(state, caller, framework)) return {};
  if (const std::string project(project_of_framework(framework.id.value())); !project.empty()) {
    const bool is_user = !caller.name.empty() && !caller.workload;
    return (caller.name.empty() ? "a caller without a login" : caller.name) +
           " lacks the right \"framework\" in project " + project +
           "; an admin can give it: cluster rights grant " + (is_user ? caller.name : "NAME") +
           " framework --project " + project;
  }
  if (is_foreign) return access.refusal(caller, Right::framework, object_of(*known));
  std::string refusal = access.refusal(caller, Right::framework,
                                       {.role = framework.role, .job = framework.id.value()});
  const FrameworkTeams teams = teams_for(state, caller, {.role = "*"}, known == nullptr);
  if (framework.role != "*" && !teams.empty())
    refusal += "; or give the framework the role " + teams.begin()->role;
  return refusal;
}

std::string problem_of_framework_project(const ClusterState& state, const FrameworkId& id) {
  const std::string project(project_of_framework(id.value()));
  if (project.empty()) return {};
  if (state.format() < format_of_framework_projects)
    return "not all masters support frameworks in projects; upgrade them first";
  if (is_of_removed_project(state, id)) {
    return "there is no project " + project + "; `cluster projects create " + project +
           "` creates it";
  }
  return project_gate(state.tables(), project) == ProjectGate::open ? ""
                                                                    : migration_notice(project);
}

bool is_of_removed_project(const ClusterState& state, const FrameworkId& id) {
  const std::string_view name = project_of_framework(id.value());
  if (name.empty()) return false;
  const auto project = documents::projects.find(state, name);
  return !project.exists() || (project && project->is_removed);
}

bool confines_framework(const ClusterState& state, const Caller& caller, const FrameworkId& id) {
  if (id == jobs_framework() || !is_shared_cluster(state)) return false;
  return !project_of_framework(id.value()).empty() ||
         !AccessControl(state).allows(caller, Right::host, object_of(state, id));
}

void move_into_project(TaskSpec& task, const FrameworkIdentity& framework,
                       const std::vector<VolumeId>& reserved) {
  TaskSettings& settings = task.settings;
  settings.project = project_of_framework(framework.id.value());
  task.job_role = framework.role;
  task.command.environment["CLUSTER_PROJECT"] = settings.project;
  // Any other prefix stays, even "default~", so that the task is refused.
  const auto qualify = [&](std::string& name) {
    if (project_of_name(name).empty()) name = qualified_name(settings.project, name);
  };
  for (std::string& name : settings.allow_from) name = qualified_name(settings.project, name);
  for (SecretUse& secret : settings.secrets) qualify(secret.name);
  for (VolumeMount& volume : settings.volumes) {
    if (volume.kind == VolumeKind::persistent) {
      const VolumeId stored(stored_volume_id(framework.id.value(), volume.source));
      qualify(volume.source);
      if (std::ranges::count(reserved, stored) > 0) volume.source = stored.value();
    }
    qualify(volume.backup.credentials_secret);
  }
}

}  // namespace cluster::registry
