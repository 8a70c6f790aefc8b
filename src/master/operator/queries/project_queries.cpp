#include "master/operator/queries/project_queries.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "api/lists/lists.hpp"
#include "api/model/job_task_ids.hpp"
#include "api/model/project_scope.hpp"
#include "base/metrics/metrics.hpp"
#include "base/task/framework_names.hpp"
#include "cluster/project_names.hpp"
#include "master/state/access_objects.hpp"
#include "master/state/framework_teams.hpp"
#include "master/state/project_gate.hpp"
#include "master/state/projects.hpp"
#include "master/state/teams.hpp"
#include "master/state/totals.hpp"

namespace cluster::operators {
namespace {

constexpr std::size_t measured_projects_max = 100;  // The first by their names.

std::string shown_project_of(std::string_view name) {
  const std::string_view project = project_of_name(name);
  return std::string(project.empty() ? default_project : project);
}

bool may_view_schedule(const View& view, const std::string& name,
                       const registry::CallerRights& rights) {
  if (rights.allows(Right::view, {})) return true;
  const auto schedule = documents::schedules.find(view.state, name);
  return schedule && rights.allows(Right::view, registry::object_of(*schedule));
}

// True if the plain name means the job, its service, one of its instances or one of its tasks.
bool answers_to(const JobSpec& job, const std::string& name) {
  // This rules out most jobs without an allocation.
  const auto begins_name = [own = unqualified_name(name)](const std::string& part) {
    return !part.empty() && own.starts_with(unqualified_name(part));
  };
  if (!begins_name(job.id.value()) && !begins_name(job.name) && !begins_name(job.service))
    return false;
  const std::string key = qualified_name(project_of_name(job.id.value()), name);
  const std::size_t dot = key.find_last_not_of("0123456789");
  const bool is_instance =
      !job.service.empty() && dot == job.service.size() && key.starts_with(job.service + ".");
  return is_instance || key == job.id.value() || key == lookup_name_of(job) ||
         job_of_task_id(key) == job.id;
}

wire::ProjectRows projects_having(const View& view, const std::string& name,
                                  const registry::CallerRights& rights) {
  std::set<std::string> current;
  std::set<std::string> ended;
  for (const auto& [id, job] : view.state.jobs) {
    if (answers_to(job.spec, name) && rights.allows(Right::view, registry::object_of(job.spec)))
      (is_terminal(job.state) ? ended : current).insert(shown_project_of(id.value()));
  }
  for (const std::string& schedule : documents::schedules.keys(view.state)) {
    if (unqualified_name(schedule) == name && may_view_schedule(view, schedule, rights))
      current.insert(shown_project_of(schedule));
  }
  for (const auto& [id, framework] : view.state.frameworks) {
    if (view.state.tasks.get(TaskKey{id, TaskId(name)}) != nullptr &&
        rights.allows(Right::view, registry::object_of(framework)))
      current.insert(shown_project_of(name_in_framework(id.value(), name)));
  }
  wire::ProjectRows response;
  for (const std::string& project : current.empty() ? ended : current)
    response.rows.push_back({.name = project});
  return response;
}

ProjectState state_of_project(const View& view, const ProjectRecord& project) {
  if (project.is_removed) {
    const bool has_work = registry::find_working_framework(view.state, project.name) != nullptr;
    return has_work ? ProjectState::removing : ProjectState::removed;
  }
  if (registry::project_gate(view.state, project.name) == ProjectGate::open)
    return ProjectState::active;
  const auto migration = documents::migrations.find(view.state, project.name);
  const bool is_over = migration && (migration->info.state == MigrationState::migrated ||
                                     migration->info.state == MigrationState::discarded);
  return is_over ? ProjectState::migrated : ProjectState::migrating;
}

std::map<std::string, ProjectInfo> visible_projects(const View& view,
                                                    const registry::CallerRights& rights) {
  std::map<std::string, ProjectInfo> projects;
  std::map<std::string, std::string> team_names{{"", ""}};
  projects[std::string(default_project)].name = default_project;
  for (const ProjectRecord& record : registry::all_projects(view.state)) {
    if (!rights.allows(Right::view, registry::object_of(record))) continue;
    const std::string team = registry::team_of_role(view.state, record.role);
    if (!team_names.contains(team)) team_names[team] = registry::team_record(view.state, team).name;
    projects[record.name] = {
        .name = record.name,
        .role = record.role,
        .allow_from = record.allow_from,
        .notes = record.notes,
        .state = state_of_project(view, record),
        .revision = view.state.documents.get(document_of_project(record.name))->revision,
        .default_resources = record.default_resources,
        .backup = record.backup,
        .team = team_names.at(team)};
  }
  return projects;
}

}  // namespace

wire::ProjectRows project_rows(const View& view, const wire::GetProjects& request,
                               const registry::CallerRights& rights) {
  if (!request.having.empty()) return projects_having(view, request.having, rights);
  std::map<std::string, ProjectInfo> projects = visible_projects(view, rights);
  const auto add = [&](const std::string& name, std::uint32_t ProjectInfo::*count,
                       bool is_counted) {
    const auto found = projects.find(shown_project_of(name));
    if (found == projects.end()) return;
    ProjectInfo& project = found->second;
    if (is_counted) ++(project.*count);
    if (project.state == ProjectState::removed && count != &ProjectInfo::secrets)
      project.state = ProjectState::removing;
  };
  const bool sees_all = rights.allows(Right::view, {});
  for (const std::string& service : documents::services.keys(view.state)) {
    add(service, &ProjectInfo::services,
        sees_all || rights.allows(Right::view, registry::object_of(view.state, JobId(service))));
  }
  for (const std::string& schedule : documents::schedules.keys(view.state))
    add(schedule, &ProjectInfo::schedules, may_view_schedule(view, schedule, rights));
  for (const auto& [id, job] : view.state.jobs) {
    if (is_terminal(job.state)) continue;
    add(id.value(), &ProjectInfo::jobs,
        job.spec.service.empty() && rights.allows(Right::view, registry::object_of(job.spec)));
  }
  for (const auto& [name, secret] : view.state.secrets) {
    add(name, &ProjectInfo::secrets,
        rights.allows(Right::secrets, registry::object_of_secret(view.state, name)));
  }
  wire::ProjectRows response;
  for (auto& [name, project] : projects) response.rows.push_back(std::move(project));
  return response;
}

Metrics project_metrics(const ClusterState& state) {
  std::map<std::string, JobCount> counts{{std::string(default_project), {}}};
  for (const ProjectRecord& project : registry::all_projects(state.tables())) {
    if (!project.is_removed && counts.size() < measured_projects_max)
      counts.try_emplace(project.name);
  }
  for (const registry::OpenJobTotals& group : registry::open_job_totals(state)) {
    const auto sum =
        counts.find(std::string(group.project.empty() ? default_project : group.project));
    if (sum == counts.end()) continue;
    sum->second.launched += static_cast<std::uint64_t>(group.launched_tasks);
    sum->second.waiting += static_cast<std::uint64_t>(group.waiting_tasks);
  }
  Metrics metrics;
  for (const auto& [name, count] : counts) {
    metrics.push_back(gauge(labelled("cluster_master_project_tasks", "project", name),
                            "Launched tasks of the project's jobs and services.", count.launched));
  }
  for (const auto& [name, count] : counts) {
    metrics.push_back(gauge(labelled("cluster_master_project_tasks_waiting", "project", name),
                            "Tasks of the project that are not launched.", count.waiting));
  }
  return metrics;
}

}  // namespace cluster::operators
