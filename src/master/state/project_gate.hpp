// Says what a migration lets a project do in this cluster (api/model/migration.hpp).
#pragma once

#include <string>
#include <string_view>

#include "api/model/migration.hpp"
#include "api/model/records.hpp"
#include "base/reasons/reasons.hpp"
#include "cluster/project_names.hpp"

namespace cluster::registry {

// `tables` are those of a state or of a view.
template <class Tables>
ProjectGate project_gate(const Tables& tables, std::string_view project) {
  if (project.empty()) return ProjectGate::open;
  const DocumentRecord* document =
      tables.documents.get(std::string(migration_documents).append(project));
  return document == nullptr ? ProjectGate::open : gate_in_document(document->value.view());
}

// True if the project of this qualified name must run no task.
template <class Tables>
bool is_fenced(const Tables& tables, std::string_view name) {
  return project_gate(tables, project_of_name(name)) == ProjectGate::fenced;
}

// True if the document has the migration of this qualified name's project.
inline bool is_migration_of(std::string_view document, std::string_view name) {
  return document == std::string(migration_documents).append(project_of_name(name));
}

inline std::string migration_notice(std::string_view project) {
  return "project " + std::string(project) +
         " is migrating or has migrated to another cluster; see `cluster migrations`";
}
inline Error migration_error(std::string_view project) {
  return reasons::project_migrating.of(migration_notice(project))
      .with("project", std::string(project))
      .as(Errc::failed);
}

}  // namespace cluster::registry
