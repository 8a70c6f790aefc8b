// Qualified names. The service "web" of the project "shop" is "shop~web" everywhere in the cluster,
// and so are jobs, tasks, schedules, volumes and secrets. Names in the default project have no
// prefix (docs/applications/projects.md).
#pragma once

#include <string>
#include <string_view>

namespace cluster {

inline constexpr char project_separator = '~';
inline constexpr std::string_view default_project = "default";

// True for 1 to 63 of a-z, 0-9 and '-' that neither begin nor end with '-'.
constexpr bool is_project_name(std::string_view name) {
  return !name.empty() && name.size() <= 63 && name.front() != '-' && name.back() != '-' &&
         name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-") == std::string_view::npos;
}

// Returns "shop" for "shop~web", and an empty text for a name without a prefix.
constexpr std::string_view project_of_name(std::string_view name) {
  const std::string_view prefix = name.substr(0, name.find(project_separator));
  return prefix.size() < name.size() && is_project_name(prefix) ? prefix : std::string_view();
}

// Returns "web" for "shop~web" and for "web".
constexpr std::string_view unqualified_name(std::string_view name) {
  const std::string_view project = project_of_name(name);
  return project.empty() ? name : name.substr(project.size() + 1);
}

// True if the qualified name belongs to `project`, which is "default" or empty for the default one.
constexpr bool is_in_project(std::string_view project, std::string_view name) {
  return project_of_name(name) == (project == default_project ? std::string_view() : project);
}

// Returns what `name` means within `project`, which is empty or "default" for the default project.
// A prefix of the name wins, so "default~web" always gives "web". An empty name stays empty.
inline std::string qualified_name(std::string_view project, std::string_view name) {
  if (!project_of_name(name).empty()) project = project_of_name(name);
  std::string own(unqualified_name(name));
  if (name.empty() || project.empty() || project == default_project) return own;
  return std::string(project) + project_separator + own;
}

}  // namespace cluster
