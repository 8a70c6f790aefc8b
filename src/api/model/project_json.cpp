#include <cstddef>

#include "api/model/project.hpp"
#include "base/field_json.hpp"
#include "base/task/backup_policy.hpp"
#include "base/task/setting_checks.hpp"
#include "base/task/spec_rules.hpp"
#include "cluster/project_names.hpp"

namespace cluster {
namespace {

constexpr std::size_t project_notes_size_max = 64u << 10;
constexpr std::size_t allowed_projects_max = 1000;

}  // namespace

std::string problem_of_project_name(std::string_view name) {
  if (is_project_name(name)) return {};
  return rules::quoted_setting(name) +
         " is no name for a project; use 1 to 63 of a-z, 0-9 and '-', without '-' at either end";
}

std::string problem_of(const ProjectRecord& project) {
  std::string problem = problem_of_project_name(project.name);
  if (problem.empty() && project.name != default_project)
    problem = rules::problem_of_role(project.role);
  if (problem.empty()) problem = problem_of_backup_policy("backup", project.backup);
  if (!problem.empty()) return problem;
  if (project.allow_from.size() > allowed_projects_max) return "allow_from has over 1000 projects";
  for (const std::string& other : project.allow_from) {
    if (other != "*" && !is_project_name(other))
      return "allow_from: " + problem_of_project_name(other);
  }
  std::size_t size = 0;
  for (const auto& [name, text] : project.notes) size += name.size() + text.size();
  return size <= project_notes_size_max ? "" : "the project's notes have over 64 KiB";
}

bool allows_connections(const ProjectRecord& project, std::string_view client) {
  if (client.empty()) client = default_project;
  for (const std::string& allowed : project.allow_from) {
    if (allowed == "*" || allowed == client) return true;
  }
  return project.name == client;
}

std::string to_json(const ProjectRecord& project) { return fields::text_with_newer(project); }

Result<ProjectRecord> parse_project_record(std::string_view json) {
  return fields::read_with_newer<ProjectRecord>(json, "the project's data");
}

std::string document_of_project(std::string_view project) {
  return documents::projects.name_of(project.empty() ? default_project : project);
}

std::optional<std::string> project_of_document(std::string_view document) {
  return documents::projects.key_of(document);
}

}  // namespace cluster
