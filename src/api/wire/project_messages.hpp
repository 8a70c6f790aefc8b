// Requests of operators' tools about projects, on the admin lane (admin_body.hpp). They are encoded
// as JSON.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "api/model/project.hpp"
#include "api/wire/admin_body.hpp"
#include "cluster/client/projects.hpp"
#include "cluster/fields.hpp"

namespace cluster::wire {

// The response is ProjectRows.
struct GetProjects {
  // Asks only for the names of the projects in which a service, schedule, job or task has this
  // plain name. Ended jobs count only if nothing else has it.
  std::string having{};
  CLUSTER_FIELDS(having)
  friend bool operator==(const GetProjects&, const GetProjects&) = default;
};

enum class ProjectAction : std::uint8_t {
  create = 0,
  change = 1,
  remove = 2,   // Nothing new is accepted in the project. The sender stops what runs.
  release = 3,  // Frees the name of a removed project. The sender has deleted its volumes.
};
// The response is Done.
struct ChangeProjectRequest {
  std::string name{};
  ProjectAction action = ProjectAction::create;
  std::string role{};  // For `create`.
  ProjectChange change{};
  CLUSTER_FIELDS(name, action, role, change)
  friend bool operator==(const ChangeProjectRequest&, const ChangeProjectRequest&) = default;
};

struct ProjectRows {
  std::vector<ProjectInfo> rows{};
  CLUSTER_FIELDS(rows)
  friend bool operator==(const ProjectRows&, const ProjectRows&) = default;
};

inline RequestDescriptor descriptor_of(const GetProjects&) {
  static constexpr MethodRoute routes[] = {
      {.http = "GET projects", .call = "projects", .summary = "List projects"},
      {.http = "GET projects/{name}", .call = "project", .summary = "Describe a project"}};
  return {.effect = only_reads(),
          .is_json = true,
          .permission = for_some(Right::view, "list projects"),
          .routes = {"Projects", routes}};
}

inline RequestDescriptor descriptor_of(const ChangeProjectRequest& request) {
  static constexpr MethodRoute routes[] = {
      {.http = "POST projects",
       .call = "create_project",
       .summary = "Create a project",
       .options = "role allow_from notes default_resources backup"},
      {.http = "POST projects/{name}",
       .call = "change_project",
       .summary = "Change the settings of a project",
       .options = "allow disallow notes default_resources backup",
       .spread = "change"},
      {.http = "POST projects/{name}/remove",
       .call = "remove_project",
       .summary = "Stop and remove a project",
       .note = "Responds when its tasks have ended. `volumes` also needs `view` and `secrets`.",
       .options = "volumes backups"}};
  const auto kind =
      request.action == ProjectAction::remove || request.action == ProjectAction::release
          ? ProjectEffect::project_removal
          : ProjectEffect::update;
  return {.effect = changes_project(request.name, kind),
          .is_json = true,
          .permission = for_object(Right::run),
          .row = {RowTable::documents, document_of_project(request.name)},
          .routes = {"Projects", routes}};
}
inline void normalize_for_receipt(ChangeProjectRequest& request) { request.role.clear(); }

// These messages, and the union members of `AdminMessage` that encode them.
using ProjectRequests =
    NamedTypes<Named<"getProjects", GetProjects>, Named<"changeProject", ChangeProjectRequest>>;
using ProjectAnswers = NamedTypes<JsonAnswer<"projects", ProjectRows>>;
template <In<ProjectRequests, ProjectAnswers> T>
inline constexpr bool is_admin_body<T> = true;

}  // namespace cluster::wire

template <>
struct cluster::Words<cluster::wire::ProjectAction> {
  static constexpr std::array<std::string_view, 4> all{"create", "change", "remove", "release"};
};
