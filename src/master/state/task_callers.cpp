#include "master/state/task_callers.hpp"

#include <algorithm>
#include <utility>
#include <vector>

#include "api/model/task_token.hpp"
#include "base/reasons/reasons.hpp"
#include "base/task/spec_rules.hpp"
#include "base/task/task_identity.hpp"
#include "formats/state_rules.hpp"
#include "master/state/access_control.hpp"
#include "master/state/access_objects.hpp"
#include "master/state/revoked_users.hpp"
#include "master/state/teams.hpp"

namespace cluster::registry {
namespace {

std::vector<Right> list_of_rights(Rights rights) {
  std::vector<Right> list;
  for (std::size_t i = 0; i < right_count; ++i) {
    if (rights.has(static_cast<Right>(i))) list.push_back(static_cast<Right>(i));
  }
  return list;
}

Rights rights_of_identity(const TaskSettings& settings) {
  Rights rights;
  for (const std::string_view name : task_rights) {
    const auto is_in = [&](const std::vector<std::string>& limit) {
      return limit.empty() || std::ranges::count(limit, name) > 0;
    };
    if (is_in(settings.identity_rights) && is_in(settings.submitter.rights))
      rights.add(rights_named(name));
  }
  return rights;
}

GrantRecord grant_from_project(const ClusterState& state, const TaskSettings& settings) {
  if (settings.project.empty() || settings.submitter.project_rights.empty()) return {};
  const AccessObject all = with_role(state, {.job = qualified_name(settings.project, "*")});
  if (all.role.empty() || is_of_removed_team(state.tables(), all.role)) return {};
  return {.role = all.role, .job = all.job, .rights = settings.submitter.project_rights};
}

// Returns nothing unless the task is live and has an identity.
std::optional<Caller> caller_of_task(const ClusterState& state, const TaskId& id) {
  const TaskRecord* task = find_live_task(state, id);
  const TaskSettings* settings = task == nullptr ? nullptr : identity_settings_of(state, *task);
  if (settings == nullptr) return std::nullopt;
  const Submitter& submitter = settings->submitter;
  const JobSpec& job = state.find(task->job->job)->spec;
  const bool is_shared = settings->project.empty();
  return Caller{
      .name = "task " + id.value() + (submitter.name.empty() ? "" : " of " + submitter.name),
      .groups = submitter.groups,
      .workload = TaskScope{.task = id,
                            .job = job.id,
                            .project = is_shared ? std::string(default_project) : settings->project,
                            .role = is_shared ? role_of(job) : "",
                            .rights = rights_of_identity(*settings),
                            .submitter = submitter.name,
                            .is_of_master = submitter.is_master,
                            .own_grant = grant_from_project(state, *settings)}};
}

// No job has this object's name, so only grants for the whole scope cover it.
AccessObject object_of_scope(const ClusterState& state, const TaskScope& scope) {
  const std::string any = qualified_name(scope.project, "*");
  if (scope.project == default_project) return {.role = scope.role, .job = any, .is_job = true};
  return with_role(state, {.job = any});
}

// Nobody gives a task a right that they lack themselves.
std::vector<std::string> lasting_rights(const ClusterState& state, const Caller& caller,
                                        const std::string& project) {
  std::vector<std::string> names;
  const AccessControl access(state);
  if (state.format() < format_of_project_identities || !access.has_grants() || project.empty() ||
      team_of_project(state.tables(), project).empty())
    return names;
  const AccessObject all = object_of_scope(state, {.project = project});
  for (const Right right : list_of_rights(rights_of_identity({}))) {
    if (access.allows(caller, right, all)) names.emplace_back(to_string(right));
  }
  return names;
}

}  // namespace

void record_submitter(JobSpec& job, const Caller& caller, const ClusterState& state) {
  Submitter submitter{.name = caller.is_trusted ? "master" : caller.name,
                      .groups = caller.groups,
                      .is_master = caller.is_trusted};
  std::ranges::sort(submitter.groups);
  if (const auto& parent = caller.workload) {
    submitter.name = parent->submitter;
    submitter.is_master = parent->is_of_master;
    for (const Right right : list_of_rights(parent->rights))
      submitter.rights.emplace_back(to_string(right));
    if (submitter.rights.size() == task_rights.size()) submitter.rights.clear();
  }
  for (StageSpec& stage : job.stages) {
    stage.settings.submitter = stage.settings.identity ? submitter : Submitter();
    if (stage.settings.identity && !submitter.is_master)
      stage.settings.submitter.project_rights =
          lasting_rights(state, caller, stage.settings.project);
    if (caller.workload && stage.settings.role.empty()) stage.settings.role = caller.workload->role;
  }
}

const TaskRecord* find_live_task(const ClusterState& state, const TaskId& id) {
  const TaskRecord* task = state.find(TaskKey{jobs_framework(), id});
  return task == nullptr || is_terminal(task->status.state) ? nullptr : task;
}

const TaskSettings* identity_settings_of(const ClusterState& state, const TaskRecord& task) {
  const StageSpec* stage = stage_of(state.tables(), task.job);
  return stage != nullptr && stage->settings.identity ? &stage->settings : nullptr;
}

Result<Caller> identify_task(const ClusterState& state, SecretBox* keys, const Caller& sender,
                             WallTime now) {
  if (keys == nullptr) return Error{Errc::permission, "the token of a task is not accepted here"};
  const auto claims = verify_task_token(*keys, state.cluster(), sender.token, now);
  if (!claims) return claims.error();
  auto caller = caller_of_task(state, claims->task);
  if (!caller || find_live_task(state, claims->task)->launched_at != claims->launched_at)
    return Error{Errc::permission,
                 "task " + claims->task.value() + " has ended, and its token with it"};
  const TaskScope& scope = *caller->workload;
  if (!scope.is_of_master && state.documents().contains(revoked_user_document(scope.submitter)))
    return Error{Errc::permission, "the task's submitter " + scope.submitter +
                                       " is revoked; another user must deploy it again"};
  caller->from = sender.from;
  caller->members = sender.members;
  return *std::move(caller);
}

bool is_in_scope(const TaskScope& scope, Right right, const AccessObject& object) {
  if (!scope.rights.has(right)) return false;
  if (!scope.role.empty() && !rules::is_role_within(object.role, scope.role)) return false;
  if (!object.job.empty()) return is_in_project(scope.project, object.job);
  // A secret of the default project has its name as the role. The cluster's own are excluded.
  return right == Right::secrets && scope.project == default_project && !object.role.empty() &&
         !object.role.starts_with("cluster/") && !object.role.starts_with("cluster-acme/");
}

reasons::Statement denial_of_task(const ClusterState& state, const Caller& caller, Right right,
                                  const AccessObject& object) {
  const TaskScope& scope = *caller.workload;
  const std::string name(to_string(right));
  const reasons::Statement text = caller.name + " lacks " +
                                  reasons::missing_right(name).with("job", object.job) +
                                  (object.job.empty() ? "" : " for job " + object.job);
  if (find_live_task(state, scope.task) == nullptr) return text + ": it has ended";
  if (std::ranges::count(task_rights, name) == 0) return text + ", which no task can have";
  if (!scope.rights.has(right)) return text + ": identity_rights leaves it out";
  if (!scope.own_grant.rights.empty())
    return text + ": it has only its submitter's rights in project " + scope.project;
  return text + ": it has only its submitter's current rights in project " + scope.project +
         (scope.role.empty() ? "" : " and role " + scope.role);
}

std::string refusal_of_token_access(const ClusterState& state, const Caller& caller,
                                    const TaskKey& key) {
  const auto task =
      key.framework == jobs_framework() ? caller_of_task(state, key.task) : std::nullopt;
  if (!task) return {};
  const TaskScope& scope = *task->workload;
  const auto is_own_group = [&](const std::string& group) {
    return std::ranges::count(caller.groups, group) > 0;
  };
  const bool is_same_user =
      !scope.is_of_master &&
      scope.submitter == (caller.workload ? caller.workload->submitter : caller.name) &&
      std::ranges::all_of(task->groups, is_own_group);
  const AccessControl access(state);
  const CallerRights of_task = access.rights_of(*task);
  const AccessObject all = object_of_scope(state, scope);
  for (const Right right : list_of_rights(scope.rights)) {
    if (!of_task.allows_some(right) || access.allows(caller, right, all)) continue;
    // The task may have kept a right that its submitter has lost.
    const bool is_kept = AccessControl::gives(scope.own_grant, right, all);
    if (is_same_user && !is_kept && (!caller.workload || is_in_scope(*caller.workload, right, all)))
      continue;
    return "task " + key.task.value() +
           " has an identity with more rights: " + access.refusal(caller, right, all);
  }
  return {};
}

}  // namespace cluster::registry
