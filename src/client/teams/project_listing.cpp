// The table of projects.

#include <string>
#include <vector>

#include "api/lists/common_fields.hpp"
#include "base/task/backup_policy.hpp"
#include "cluster/client/listings.hpp"

namespace cluster::operators {
namespace {

const FieldTable<ProjectInfo>& project_table() {
  using Row = ProjectInfo;
  static const auto& table = *new FieldTable<Row>{
      {"name", &Row::name, "PROJECT"},
      {"role", &Row::role, "ROLE"},
      {"team", &Row::team},
      {"state", &Row::state, "STATE"},
      {"services", &Row::services, "SERVICES"},
      {"jobs", &Row::jobs, "JOBS"},
      {"schedules", &Row::schedules, "SCHEDULES"},
      {"secrets", &Row::secrets, "SECRETS"},
      {"allow_from",
       [](const Row& row) { return with_text(row.allow_from, joined(row.allow_from)); },
       "ALLOW FROM"},
      {"default_resources", &Row::default_resources,
       HeadingIfAny("DEFAULT RESOURCES",
                    [](const Row& row) { return !row.default_resources.empty(); })},
      {"backup", [](const Row& row) { return backup_policy_text(row.backup); },
       HeadingIfAny("BACKUPS", [](const Row& row) { return has_backup_setting(row.backup); })},
      {"notes", &Row::notes},
      {"revision", &Row::revision}};
  return table;
}

}  // namespace

}  // namespace cluster::operators

namespace cluster {

Listing list_of(const std::vector<ProjectInfo>& projects) {
  return operators::project_table().list(projects);
}

}  // namespace cluster
