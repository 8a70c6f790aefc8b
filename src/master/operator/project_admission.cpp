#include "master/operator/project_admission.hpp"

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "api/model/host_privileges.hpp"
#include "api/model/project_scope.hpp"
#include "base/reasons/reasons.hpp"
#include "base/task/spec_rules.hpp"
#include "cluster/project_names.hpp"
#include "master/operator/host_admission.hpp"
#include "master/operator/migration/admission.hpp"
#include "master/operator/started_jobs.hpp"
#include "master/state/projects.hpp"
#include "master/state/quota_rules.hpp"
#include "master/state/task_callers.hpp"

namespace cluster::operators {
namespace {

void assign_role(JobSpec& job, const ClusterState& state) {
  const std::string role = role_of_project(state, project_of(job));
  for (StageSpec& stage : job.stages) {
    if (stage.settings.role.empty() && role != "*") stage.settings.role = role;
  }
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

std::string problem_of_role(const StageSpec& stage, const std::string& project,
                            const std::string& role) {
  if (rules::is_role_within(role_of(stage), role)) return {};
  return "the role is " + role_of(stage) + ", but project " + project + " belongs to role " + role +
         "; leave out `role`";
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
    if (std::string problem = problem_of_role(stage, project, role); !problem.empty())
      return Error{Errc::invalid_argument, std::move(problem)};
  }
  return check_active(state, project);
}

}  // namespace

std::string role_of_project(const ClusterState& state, std::string_view name) {
  if (name.empty()) return {};
  return registry::find_project(state.tables(), name).value_or(ProjectRecord()).role;
}

void complete_job(JobSpec& job, const Request& request, const ClusterState& state) {
  assign_role(job, state);
  registry::record_submitter(job, request.caller, state);
  registry::assign_default_resources(job, state);
  apply_confinement(job, request, state);
}

std::string problem_of_given_role(const Request& request, const ClusterState& state,
                                  const RequestTable& table) {
  std::string problem;
  for_each_started_job(request.body, state, table, [&](const StartedJob& started) {
    const std::string project(project_of_name(started.name));
    const std::string role = role_of_project(state, project);
    const AccessObject own{.role = role, .job = started.name, .is_job = true};
    if (started.origin != StartedJob::Origin::given || role.empty() ||
        !registry::AccessControl(state).allows(request.caller, Right::view, own))
      return;
    for (const StageSpec& stage : started.job.stages) {
      if (problem.empty()) problem = problem_of_role(stage, project, role);
    }
  });
  return problem;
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

Result<void> check_project(const wire::AdminBody& body, const ClusterState& state,
                           const RequestTable& table) {
  if (auto open = check_project_gate(body, state); !open) return open;
  const wire::RequestEffect effect = wire::describe_request(body).effect;
  if (effect.change == wire::ProjectEffect::none) return {};
  Result<void> fits;
  for_each_started_job(body, state, table, [&](const StartedJob& started) {
    using enum StartedJob::Origin;
    if (fits && (started.origin == given || started.origin == retried))
      fits = check_job(state, started.job, started.name);
  });
  return fits && effect.change == wire::ProjectEffect::addition
             ? check_active(state, effect.project)
             : fits;
}

}  // namespace cluster::operators
