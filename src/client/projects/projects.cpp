#include "client/projects/projects.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "api/jobfile/job_defaults.hpp"
#include "api/model/project.hpp"
#include "api/model/project_scope.hpp"
#include "api/wire/member_messages.hpp"
#include "base/reasons/reasons.hpp"
#include "client/agents/plain_calls.hpp"
#include "client/jobs/waiting.hpp"
#include "client/receipts.hpp"
#include "client/start.hpp"

namespace cluster::calls {
namespace {

// Older masters have only the default project, and would close the connection.
Op<std::vector<ProjectInfo>> list_projects(Call call, wire::GetProjects request) {
  const auto is_known = co_await masters_know(call, request);
  if (!is_known) co_return is_known.error();
  if (!*is_known) {
    const ProjectInfo only{.name = std::string(default_project)};
    co_return std::vector<ProjectInfo>(1, only);
  }
  auto projects = co_await call.ask<wire::ProjectRows>(request);
  if (!projects) co_return projects.error();
  co_return std::move(projects->rows);
}

Op<std::string> resolve_plain_name(Call call, std::string name) {
  if (name.empty() || !project_of_name(name).empty()) co_return name;
  if (!call.project().empty()) co_return qualified_name(call.project(), name);
  const wire::GetProjects request{.having = name};
  const auto projects = co_await list_projects(call, request);
  if (!projects && projects.error().code != Errc::permission) co_return projects.error();
  if (!projects || projects->empty()) co_return name;
  std::vector<std::string> names;
  for (const ProjectInfo& project : *projects) {
    if (project.name == default_project) co_return name;
    names.push_back(qualified_name(project.name, name));
  }
  if (names.size() == 1) co_return names.front();
  co_return Error{Errc::invalid_argument, fmt::format("several projects have '{}'; name one: {}",
                                                      name, fmt::join(names, ", "))};
}

// Takes the counts from `now`, and the settings from the document that a change has written.
Result<ProjectInfo> project_as_changed(const DocumentRecord& own, const Result<ProjectInfo>& now) {
  if (now ? now->revision == own.revision : now.error().code != Errc::not_found) return now;
  const auto record = parse_project_record(own.value.view());
  if (!record) return record.error();
  ProjectInfo project = now ? *now : ProjectInfo{.name = record->name};
  project.role = record->role;
  project.allow_from = record->allow_from;
  project.notes = record->notes;
  project.default_resources = record->default_resources;
  project.backup = record->backup;
  project.state = ProjectState::active;
  project.revision = own.revision;
  return project;
}

}  // namespace

Op<ProjectInfo> get_project(Call call, std::string name) {
  const wire::GetProjects all;
  auto projects = co_await list_projects(call, all);
  if (!projects) co_return projects.error();
  const auto found = std::ranges::find(*projects, name, &ProjectInfo::name);
  if (found == projects->end()) co_return reasons::not_found("project", name);
  co_return std::move(*found);
}

Op<ProjectInfo> change_project(Call call, wire::ChangeProjectRequest request,
                               ChangeOptions options) {
  const auto done = co_await commit_with_row(call, request, options);
  if (!done) co_return done.error();
  auto project = co_await get_project(call, request.name);
  if (!done->row.documents.empty())
    project = project_as_changed(done->row.documents.front(), project);
  if (!project) co_return unreadable_result(project.error());
  co_return project;
}

Result<JobSpec> scoped_spec(const Call& call, JobSpec given) {
  if (call.is_literal()) return given;
  auto spec = qualified(std::move(given), call.project());
  if (!spec) return spec;
  return jobfile::normalize(*std::move(spec), call.host().wall_now());
}

}  // namespace cluster::calls

namespace cluster {

Op<ProjectInfo> Client::create_project(std::string name, ProjectOptions settings,
                                       ChangeOptions options) const {
  return calls::start(*this, calls::change_project,
                      {.name = std::move(name),
                       .role = std::move(settings.role),
                       .change = {.allow = std::move(settings.allow_from),
                                  .notes = std::move(settings.notes),
                                  .default_resources = std::move(settings.default_resources),
                                  .backup = std::move(settings.backup)}},
                      std::move(options));
}

Op<std::vector<ProjectInfo>> Client::projects() const {
  return calls::start(*this, calls::list_projects, wire::GetProjects());
}

Op<ProjectInfo> Client::project(std::string name) const {
  return calls::start(*this, calls::get_project, std::move(name));
}

Op<ProjectInfo> Client::change_project(std::string name, ProjectChange change,
                                       ChangeOptions options) const {
  return calls::start(
      *this, calls::change_project,
      {.name = std::move(name), .action = wire::ProjectAction::change, .change = std::move(change)},
      std::move(options));
}

Op<std::string> Client::resolve_name(std::string name) const {
  return calls::start(*this, calls::resolve_plain_name, std::move(name));
}

}  // namespace cluster
