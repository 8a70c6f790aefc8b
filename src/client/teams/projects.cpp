#include "client/teams/projects.hpp"

#include <utility>
#include <vector>

#include "api/model/project.hpp"
#include "api/wire/member_messages.hpp"
#include "client/agents/plain_calls.hpp"
#include "client/jobs/waiting.hpp"
#include "client/lookups/feature_objects.hpp"
#include "client/receipts.hpp"
#include "client/start.hpp"

namespace cluster::calls {
namespace {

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

Result<void> send_removals(const Call& call, std::vector<wire::AdminBody> requests) {
  Result<void> failure;
  const auto is_done = [&](const wire::AdminBody& request) {
    const auto done = call.change<void>(request, {}).get();
    if (done || done.error().code == Errc::not_found) return true;
    failure = done;
    return false;
  };
  while (!requests.empty()) {
    if (std::erase_if(requests, is_done) == 0) return failure;
  }
  return {};
}

}  // namespace cluster::calls

namespace cluster {

Op<ProjectInfo> Client::ProjectApi::create(std::string name, ProjectOptions settings,
                                           ChangeOptions options) const {
  return calls::start(client_, calls::change_project,
                      {.name = std::move(name),
                       .role = std::move(settings.role),
                       .change = {.allow = std::move(settings.allow_from),
                                  .notes = std::move(settings.notes),
                                  .default_resources = std::move(settings.default_resources),
                                  .backup = std::move(settings.backup)}},
                      std::move(options));
}

Op<std::vector<ProjectInfo>> Client::ProjectApi::list() const {
  return calls::start(client_, calls::list_projects, wire::GetProjects());
}

Op<ProjectInfo> Client::ProjectApi::get(std::string name) const {
  return calls::start(client_, calls::get_project, std::move(name));
}

Op<ProjectInfo> Client::ProjectApi::change(std::string name, ProjectChange change,
                                           ChangeOptions options) const {
  return calls::start(
      client_, calls::change_project,
      {.name = std::move(name), .action = wire::ProjectAction::change, .change = std::move(change)},
      std::move(options));
}

}  // namespace cluster
