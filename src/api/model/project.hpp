// The document that stores a project. Its objects are not listed here: their names begin with the
// project's (cluster/project_names.hpp).
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "api/model/document_kind.hpp"
#include "cluster/backup_policy.hpp"
#include "cluster/fields.hpp"
#include "cluster/result.hpp"

namespace cluster {

struct ProjectRecord {
  std::string name{};  // The default project has a record, "default", once it has been changed.
  std::string role{};
  std::vector<std::string> allow_from{};  // Sorted names of projects, "default" or "*".
  std::map<std::string, std::string> notes{};
  bool is_removed = false;  // The record only reserves the name, and thereby the data, for `role`.
  std::string id{};  // It is random, and tells the project from earlier ones of the same name.
  std::string default_resources{};             // "cpus:0.5;mem:256"
  std::map<std::string, std::string> newer{};  // Fields that only newer versions know.
  VolumeBackupPolicy backup{};
  CLUSTER_FIELDS(name, role, allow_from, notes, is_removed | named("removed"), id,
                 default_resources, backup)
  friend bool operator==(const ProjectRecord&, const ProjectRecord&) = default;
};

// Each returns one line that says what is wrong and how to correct it, or an empty text.
std::string problem_of_project_name(std::string_view name);
std::string problem_of(const ProjectRecord&);

// True if tasks of `client`, which is empty for the default project, may connect to the project's.
bool allows_connections(const ProjectRecord&, std::string_view client);

std::string to_json(const ProjectRecord&);
Result<ProjectRecord> parse_project_record(std::string_view json);

std::string document_of_project(std::string_view project);  // Empty means the default project.
// Returns the project that a document stores; none if it stores something else.
std::optional<std::string> project_of_document(std::string_view document);

namespace documents {
inline constexpr DocumentKind<ProjectRecord> projects{
    .prefix = "project/", .decode = parse_project_record, .encode = to_json};
}  // namespace documents

}  // namespace cluster
