#include "master/operator/project_admission.hpp"

#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "api/model/host_privileges.hpp"
#include "api/model/project_scope.hpp"
#include "api/wire/access_messages.hpp"
#include "api/wire/input_messages.hpp"
#include "api/wire/project_messages.hpp"
#include "api/wire/service_messages.hpp"
#include "api/wire/task_messages.hpp"
#include "base/reasons/reasons.hpp"
#include "base/task/spec_rules.hpp"
#include "cluster/project_names.hpp"
#include "master/operator/host_admission.hpp"
#include "master/operator/migration/admission.hpp"
#include "master/state/projects.hpp"
#include "master/state/quota_rules.hpp"
#include "master/state/task_callers.hpp"

namespace cluster::operators {
namespace {

// Returns an empty text for the default project and for unknown ones.
std::string role_of_project(const ClusterState& state, std::string_view name) {
  if (name.empty()) return {};
  return registry::find_project(state.tables(), name).value_or(ProjectRecord()).role;
}

void assign_role(JobSpec& job, const ClusterState& state) {
  const std::string role = role_of_project(state, project_of(job));
  for (StageSpec& stage : job.stages) {
    if (stage.settings.role.empty() && role != "*") stage.settings.role = role;
  }
}

// Every job that is submitted, deployed, scheduled or planned passes through here, possibly twice.
void complete_job(JobSpec& job, const Request& request, const ClusterState& state) {
  assign_role(job, state);
  registry::record_submitter(job, request.caller);
  registry::assign_default_resources(job, state);
  apply_confinement(job, request, state);
}

// A removed project returns with its role.
std::string role_of_new_project(const std::string& name, const Caller& caller,
                                const ClusterState& state) {
  const registry::AccessControl access(state);
  const auto may_own = [&](const std::string& role) {
    return access.allows(caller, Right::run,
                         registry::object_of(ProjectRecord{.name = name, .role = role}));
  };
  if (std::string role = role_of_project(state, name); !role.empty() && may_own(role)) return role;
  if (may_own("*")) return "*";
  std::set<std::string> roles;
  for (const auto& [id, grant] : state.grants()) {
    if (registry::AccessControl::concerns(grant, caller) && !grant.role.ends_with('*') &&
        may_own(grant.role))
      roles.insert(grant.role);
  }
  return roles.size() == 1 ? *roles.begin() : "*";
}

Result<void> check_active(const ClusterState& state, const std::string& name) {
  if (name.empty()) return {};
  if (name == default_project)
    return Error{Errc::invalid_argument, "names in the default project have no prefix"};
  const auto project = registry::find_project(state.tables(), name);
  if (project && !project->is_removed) return {};
  return reasons::not_found(
      "project", name,
      (project ? "project " + name + " was removed" : "there is no project " + name) +
          "; `cluster projects create " + name + "` creates it");
}

// No agent would start a confined task with these settings.
bool defeats_confinement(const TaskSettings& settings) {
  return settings.host_users || settings.network.mode == NetworkMode::host ||
         (settings.image.empty() &&
          (settings.user == "root" || !settings.add_capabilities.empty()));
}

// `key` is the id of the job, or the name of its service or schedule.
Result<void> check_job(const ClusterState& state, const JobSpec& job, const std::string& key) {
  const std::string project(project_of_name(key));
  const std::string role = role_of_project(state, project);
  for (const StageSpec& stage : job.stages) {
    if (stage.settings.project != project) {
      return Error{Errc::invalid_argument,
                   key + " is not in the job's project; write a plain name, and set `project`"};
    }
    if (stage.settings.confined && defeats_confinement(stage.settings)) {
      return Error{
          Errc::invalid_argument,
          host_privileges_text(host_privileges_of(stage.settings)) + "leave out `confined`"};
    }
    if (!rules::is_role_within(role_of(stage), role)) {
      return Error{Errc::invalid_argument, "the role is " + role_of(stage) + ", but project " +
                                               project + " belongs to role " + role +
                                               "; leave out `role`"};
    }
  }
  return check_active(state, project);
}

}  // namespace

void assign_project_roles(Request& request, const ClusterState& state) {
  wire::AdminBody& body = request.body;
  if (auto* submit = body.get_if<wire::SubmitJobRequest>()) {
    complete_job(submit->job, request, state);
  } else if (auto* deploy = body.get_if<wire::DeployRequest>()) {
    complete_job(deploy->job, request, state);
  } else if (auto* plan = body.get_if<wire::PlanRequest>()) {
    if (plan->deploy) complete_job(plan->deploy->job, request, state);
  } else if (auto* put = body.get_if<wire::PutUploadChunk>()) {
    std::string role = role_of_project(state, project_of_name(put->job));
    if (put->role.empty() && role != "*") put->role = std::move(role);
  } else if (auto* change = body.get_if<wire::ChangeProjectRequest>()) {
    if (change->action == wire::ProjectAction::create && change->role.empty())
      change->role = role_of_new_project(change->name, request.caller, state);
  }
}

void add_project_needs(RequestNeeds& all, const ClusterState& state) {
  std::vector<registry::AccessNeed> more;
  for (registry::AccessNeed& need : all.needs) {
    AccessObject& object = need.object;
    // The requests about a project itself name the role that they need.
    if ((need.right != Right::run && need.right != Right::secrets) ||
        unqualified_name(object.job).empty())
      continue;
    const std::string role = role_of_project(state, project_of_name(object.job));
    if (object.role.empty()) object.role = role;
    if (!role.empty() && object.role != role) more.emplace_back(need).object.role = role;
  }
  all.needs.insert(all.needs.end(), more.begin(), more.end());
}

Result<void> check_project(const wire::AdminBody& body, const ClusterState& state) {
  if (auto open = check_project_gate(body, state); !open) return open;
  if (const auto* submit = body.get_if<wire::SubmitJobRequest>())
    return check_job(state, submit->job, submit->job.id.value());
  if (const auto* deploy = body.get_if<wire::DeployRequest>())
    return check_job(state, deploy->job, deploy->job.name);
  if (const auto* retry = body.get_if<wire::RetryJobRequest>()) {
    if (const JobRecord* job = state.find(retry->job))
      return check_job(state, job->spec, retry->job.value());
  }
  if (const auto* set = body.get_if<wire::SetSecretRequest>())
    return check_active(state, std::string(project_of_name(set->name)));
  return {};
}

}  // namespace cluster::operators
