// Reads the projects of a state. `tables` are those of a state or of a view.
#pragma once

#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "api/model/project.hpp"
#include "cluster/project_names.hpp"
#include "master/state/cluster_state.hpp"

namespace cluster::registry {

// Also finds a project that was removed and has kept its data.
template <class Tables>
std::optional<ProjectRecord> find_project(const Tables& tables, std::string_view name) {
  const auto project = documents::projects.find(tables, name.empty() ? default_project : name);
  return project ? std::optional(*project) : std::nullopt;
}

template <class Tables>
std::vector<ProjectRecord> all_projects(const Tables& tables) {
  std::vector<ProjectRecord> projects;
  for (const auto& project : documents::projects.all(tables)) projects.push_back(*project);
  return projects;
}

}  // namespace cluster::registry
