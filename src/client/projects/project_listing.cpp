// The table of projects.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <string>
#include <vector>

#include "cluster/client/listings.hpp"

namespace cluster {

Listing list_of(const std::vector<ProjectInfo>& projects) {
  const bool has_defaults = std::ranges::any_of(
      projects, [](const ProjectInfo& project) { return !project.default_resources.empty(); });
  Listing list({{"name", "PROJECT"},
                {"role", "ROLE"},
                {"state", "STATE"},
                {"services", "SERVICES"},
                {"jobs", "JOBS"},
                {"schedules", "SCHEDULES"},
                {"secrets", "SECRETS"},
                {"allow_from", "ALLOW FROM"},
                {"default_resources", has_defaults ? "DEFAULT RESOURCES" : ""},
                {"notes", ""},
                {"revision", ""}});
  for (const ProjectInfo& project : projects) {
    // Names of projects need no escapes.
    const auto& others = project.allow_from;
    Cell allowed = Cell::structure(
        others.empty() ? "[]" : fmt::format("[\"{}\"]", fmt::join(others, "\",\"")));
    allowed.text = others.empty() ? "-" : fmt::format("{}", fmt::join(others, ","));
    list.add({project.name, Cell(project.role, project.role.empty() ? "-" : ""),
              std::string(word_of(project.state)), Cell::number(project.services),
              Cell::number(project.jobs), Cell::number(project.schedules),
              Cell::number(project.secrets), allowed, project.default_resources, project.notes,
              Cell::number(static_cast<std::int64_t>(project.revision))});
  }
  return list;
}

}  // namespace cluster
