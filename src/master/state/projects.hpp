// Reads the projects of a state. `tables` are those of a state or of a view.
#pragma once

#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "api/model/project.hpp"
#include "master/state/cluster_state.hpp"

namespace cluster::registry {

// Also finds a project that was removed and has kept its data.
template <class Tables>
std::optional<ProjectRecord> find_project(const Tables& tables, std::string_view name) {
  const DocumentRecord* document = tables.documents.get(document_of_project(name));
  if (document == nullptr) return std::nullopt;
  auto project = parse_project_record(document->value.view());
  return project ? std::optional(*std::move(project)) : std::nullopt;
}

template <class Tables>
std::vector<ProjectRecord> all_projects(const Tables& tables) {
  std::vector<ProjectRecord> projects;
  for (const auto& [name, document] : tables.documents) {
    if (!project_of_document(name)) continue;
    auto project = parse_project_record(document.value.view());
    if (project) projects.push_back(*std::move(project));
  }
  return projects;
}

}  // namespace cluster::registry
