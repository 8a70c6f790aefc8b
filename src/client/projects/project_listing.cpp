// The table of projects.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <string>
#include <vector>

#include "cluster/client/listings.hpp"

namespace cluster {

Listing list_of(const std::vector<ProjectInfo>& projects) {
  Listing list({{"name", "PROJECT"},
                {"role", "ROLE"},
                {"state", "STATE"},
                {"services", "SERVICES"},
                {"jobs", "JOBS"},
                {"schedules", "SCHEDULES"},
                {"secrets", "SECRETS"},
                {"allow_from", "ALLOW FROM"},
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
              Cell::number(project.secrets), allowed, project.notes,
              Cell::number(static_cast<std::int64_t>(project.revision))});
  }
  return list;
}

}  // namespace cluster
