// Requests of operators' tools about projects, on the admin lane (admin_body.hpp). They are encoded
// as JSON. Masters know them once the state has format 10.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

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

// These messages, and the union members of `AdminMessage` that encode them.
using ProjectRequests =
    NamedTypes<ReadOnly<"getProjects", GetProjects>, Named<"changeProject", ChangeProjectRequest>>;
using ProjectAnswers = NamedTypes<Named<"projects", ProjectRows>>;
template <In<ProjectRequests, ProjectAnswers> T>
inline constexpr bool is_admin_body<T> = true;

}  // namespace cluster::wire

template <>
struct cluster::Words<cluster::wire::ProjectAction> {
  static constexpr std::array<std::string_view, 4> all{"create", "change", "remove", "release"};
};
