// Finds the field table of each JSON object that is no record of `Client`.
#include <map>

#include "api/lists/tables.hpp"
#include "base/check.hpp"
#include "node/gateway/web/openapi/schemas.hpp"
#include "node/gateway/web/response_tables.hpp"

namespace cluster::gateway {
namespace {

using operators::ObjectTable;
using TablesByName = std::map<std::string_view, const ObjectTable*>;

// The masters write no fields of these objects.
const std::vector<ObjectTable>& unwritten_tables() {
  constexpr auto optional = operators::InHttp::sometimes;
  static const auto& tables = *new std::vector<ObjectTable>{
      {"Empty", "The change has been made."},
      {"Login", "An access token.", {{"token", "string"}}},
      {"JobFile",
       "A job file. It accepts all keys of the job file reference; these are the most common ones.",
       {{"name", "string", optional},
        {"kind", "=batch,service", optional},
        {"command", "[string]", optional},
        {"shell", "string", optional},
        {"image", "string", optional},
        {"instances", "integer", optional},
        {"cpus", "number", optional},
        {"mem", "number|string", optional},
        {"role", "string", optional},
        {"schedule", "string", optional}}}};
  return tables;
}

void add_with_nested(const ObjectTable& table, TablesByName& tables) {
  if (table.name().empty()) return;
  const ObjectTable* known = tables.emplace(table.name(), &table).first->second;
  CLUSTER_CHECK(known == &table, "a name has one table", table.name());
  for (const operators::TableField& field : table.fields()) {
    if (field.nested != nullptr) add_with_nested(*field.nested, tables);
  }
}

TablesByName all_object_tables() {
  const ObjectTable* const responses[] = {&operators::agent_row_table(),
                                          &operators::agent_details_table(),
                                          &operators::framework_row_table(),
                                          &operators::framework_details_table(),
                                          &operators::role_row_table(),
                                          &operators::reservation_row_table(),
                                          &operators::demand_table(),
                                          &operators::task_row_table(),
                                          &operators::task_details_table(),
                                          &operators::job_row_table(),
                                          &operators::job_details_table(),
                                          &operators::schedule_row_table(),
                                          &operators::service_row_table(),
                                          &operators::service_details_table(),
                                          &operators::plan_table(),
                                          &operators::reasons_table(),
                                          &operators::audit_row_table(),
                                          &operators::grant_row_table(),
                                          &operators::token_row_table(),
                                          &submitted_table(),
                                          &created_table(),
                                          &uploaded_table(),
                                          &deployed_table(),
                                          &created_token_table(),
                                          &failure_table(),
                                          &changes_table(),
                                          &instance_list_table(),
                                          &overview_table(),
                                          &metrics_history_table(),
                                          &traffic_table(),
                                          &output_table(),
                                          &usage_table(),
                                          &directory_table(),
                                          &session_table(),
                                          &access_decision_table(),
                                          &key_list_table(),
                                          &key_revision_table(),
                                          &key_changes_table()};
  TablesByName tables;
  for (const ObjectTable* table : responses) add_with_nested(*table, tables);
  for (const ObjectTable& table : unwritten_tables()) add_with_nested(table, tables);
  return tables;
}

}  // namespace

const ObjectTable* find_object_table(std::string_view name) {
  static const auto& tables = *new TablesByName(all_object_tables());
  const auto found = tables.find(name);
  return found == tables.end() ? nullptr : found->second;
}

}  // namespace cluster::gateway
