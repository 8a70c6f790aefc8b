// The field tables of roles and their frameworks.
#include <cmath>

#include "api/lists/json/object_json.hpp"
#include "api/lists/resource_lists.hpp"
#include "api/lists/tables.hpp"
#include "api/rules/stored_data.hpp"
#include "base/field_json.hpp"

namespace cluster::operators {

struct ShownFramework {
  FrameworkInfo info;
  std::size_t info_bytes;
};

namespace {

// Shows a part from 0 to 1 as "12.5%".
std::optional<WithText<double>> shown_share(const RoleInfo& role) {
  if (!role.share) return std::nullopt;
  return with_text(*role.share,
                   Scalar::from_double(std::round(*role.share * 1000) / 10).to_string() + "%");
}

std::optional<WithText<std::uint64_t>> shown_storage(const RoleInfo& role) {
  if (!role.stored) return std::nullopt;
  return with_text(registry::total_bytes(*role.stored),
                   registry::stored_text(*role.stored) +
                       (role.stored->is_enforced ? "" : "; set the limit again to enforce it"));
}

bool limits_importance(const RoleInfo& role) {
  return role.class_max != TaskClass::standard || role.priority_max;
}

std::string_view shown_connection(const FrameworkInfo& framework) {
  if (framework.is_removed) return "removed";
  return framework.is_connected ? "connected" : "disconnected";
}

const FieldTable<RoleInfo>& quota_table() {
  using Row = RoleInfo;
  static const auto& table = *new FieldTable<Row>{
      {"role", &Row::name, "ROLE"},
      {"guarantee", [](const Row& row) { return amounts_text(row.guarantee); }, "GUARANTEE"},
      {"limit", [](const Row& row) { return amounts_text(row.limit); }, "LIMIT"},
      {"class_max",
       [](const Row& row) {
         return null_unless(row.class_max != TaskClass::standard, row.class_max);
       },
       HeadingIfAny("CLASS MAX", limits_importance)},
      {"priority_max", &Row::priority_max, HeadingIfAny("PRIORITY MAX", limits_importance)},
      {"used", &Row::used, "USES"},
      {"share", shown_share, "SHARE"},
      {"stored_bytes", shown_storage,
       HeadingIfAny("STORES", [](const Row& row) { return row.stored.has_value(); })}};
  return table;
}

}  // namespace

const FieldTable<RoleInfo>& role_row_table() {
  using Row = RoleInfo;
  static const auto& table = *new FieldTable<Row>(
      "RoleRow", "A role. `share` is its dominant share, from 0 to 1.",
      {{"name", &Row::name, "ROLE"},
       {"weight", &Row::weight, "WEIGHT"},
       {"frameworks", &Row::frameworks, "FRAMEWORKS"},
       {"tasks", &Row::tasks, "TASKS"},
       {"guarantee", [](const Row& row) { return amounts_text(row.guarantee); }, "GUARANTEE"},
       {"limit", [](const Row& row) { return amounts_text(row.limit); }, "LIMIT"},
       {"used", &Row::used, "USES"},
       {"share", shown_share, "SHARE"}});
  return table;
}

const FieldTable<FrameworkInfo>& framework_row_table() {
  using Row = FrameworkInfo;
  static const auto& table = *new FieldTable<Row>("FrameworkRow", "A framework.",
                                                  {{"id", &Row::id, "FRAMEWORK"},
                                                   {"name", &Row::name, "NAME"},
                                                   {"role", &Row::role, "ROLE"},
                                                   {"state", shown_connection, "STATE"},
                                                   {"tasks", &Row::tasks, "TASKS"},
                                                   {"resources", &Row::used, "USES"},
                                                   {"since", age_of(&Row::since), "SINCE"}});
  return table;
}

const FieldTable<ShownFramework>& framework_details_table() {
  using Row = ShownFramework;
  static const auto& table = *new FieldTable<Row>(
      "FrameworkDetails", "A framework with its settings.",
      {{framework_row_table(), &Row::info},
       {"failover_timeout",
        [](const Row& row) {
          return row.info.failover_timeout ? to_text(*row.info.failover_timeout) : "forever";
        }},
       {"info_bytes", or_null(&Row::info_bytes), omit_empty}});
  return table;
}

Json json_of(const wire::FrameworkRow& row) {
  return json_from<Json>(framework_details_table().json({info_of(row), row.record.info.size()}));
}

}  // namespace cluster::operators

namespace cluster {

Listing list_of(const std::vector<FrameworkInfo>& frameworks, WallTime now) {
  return operators::framework_row_table().list(frameworks, now);
}

Listing list_of(const std::vector<RoleInfo>& roles) {
  return operators::role_row_table().list(roles);
}

Listing quotas_of(const std::vector<RoleInfo>& roles) {
  return operators::quota_table().list(roles);
}

}  // namespace cluster
