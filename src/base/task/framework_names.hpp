// The id of a framework names its project (ADR 0089):
//
//   framework-blog.000012   the masters gave it, in the project "blog"
//   framework-blog.id.etl   the framework chose "etl"
//   framework-blog.         only in a subscription: asks for a new id
//
// Other ids are in the default project, which a subscription selects as "framework-default.".
#pragma once

#include <string>
#include <string_view>

#include "cluster/project_names.hpp"

namespace cluster {

inline constexpr std::string_view framework_id_prefix = "framework-";
// Agents with this feature run the tasks of projects' frameworks.
inline constexpr const char* need_of_framework_projects = "project.frameworks";

// Returns an empty text for the default project.
constexpr std::string_view project_of_framework(std::string_view id) {
  if (!id.starts_with(framework_id_prefix)) return {};
  id.remove_prefix(framework_id_prefix.size());
  const std::string_view name = id.substr(0, id.find('.'));
  const bool is_named = name.size() < id.size() && is_project_name(name) && name != default_project;
  return is_named ? name : std::string_view();
}

// Returns the id with which a framework subscribes in `project`. An id from the masters stays as
// it is, because a framework never changes its project.
inline std::string framework_id_in(std::string_view project, std::string_view id = {}) {
  if (project.empty() || id.starts_with(framework_id_prefix)) return std::string(id);
  return std::string(framework_id_prefix)
      .append(project)
      .append(id.empty() ? "." : ".id.")
      .append(id);
}

// Returns the qualified name of a framework or one of its tasks, whose ids have no "blog~".
inline std::string name_in_framework(std::string_view framework, std::string_view id) {
  return qualified_name(project_of_framework(framework), id);
}

// Returns the id that a user's name for a task means in this framework: "t1" for "blog~t1".
constexpr std::string_view id_in_framework(std::string_view framework, std::string_view name) {
  const std::string_view project = project_of_framework(framework);
  return !project.empty() && is_in_project(project, name) ? unqualified_name(name) : name;
}

}  // namespace cluster
