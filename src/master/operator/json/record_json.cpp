// Rows of the cluster's state as `cluster log replay` prints them.
#include <nlohmann/json.hpp>
#include <utility>

#include "api/lists/json/object_json.hpp"
#include "api/lists/lists.hpp"
#include "api/lists/tables.hpp"
#include "base/task/task_settings_fields.hpp"
#include "base/text/json_text.hpp"
#include "cluster/fields.hpp"
#include "cluster/text.hpp"
#include "master/operator/queries/tasks_of_view.hpp"

namespace cluster {

template <>
struct Words<FrameworkRecord::State> {
  static constexpr std::array<std::string_view, 3> all{"active", "removed", "disconnected"};
};
template <>
struct Words<OperationRecord::Kind> {
  static constexpr std::array<std::string_view, 6> all{
      "reserve", "unreserve", "create volume", "destroy volume", "grow volume", "shrink volume"};
};
template <>
struct Words<OperationRecord::State> {
  static constexpr std::array<std::string_view, 3> all{"pending", "finished", "failed"};
};

namespace operators {
namespace {

struct StoredTask {
  wire::TaskRow summary;
  const TaskRecord& task;
};

bool names_reservation(const OperationRecord& operation) {
  using Kind = OperationRecord::Kind;
  return operation.kind == Kind::grow_volume || operation.kind == Kind::shrink_volume ||
         !is_of_volume(operation.kind);
}

RawJson shown_document_value(const DocumentRecord& document) {
  Json value = json_from<Json>(document.value.view());
  // The environments of its commands may contain passwords.
  if (documents::schedules.has_name(document.name) && value.is_object()) {
    value.erase("job");
    value.erase("notes");
  }
  return {value.is_discarded() ? std::to_string(document.value.size()) : printed(value)};
}

std::optional<RawJson> shown_document_service(const DocumentRecord& document) {
  if (!documents::services.has_name(document.name)) return std::nullopt;
  const auto service = documents::services.read(&document);
  if (!service) return std::nullopt;
  return RawJson{printed(json_of(*service))};
}

const FieldTable<FrameworkRecord>& stored_framework_table() {
  using Row = FrameworkRecord;
  static const auto& table = *new FieldTable<Row>{
      {"id", &Row::id},
      {"state", &Row::state},
      {"name", &Row::name},
      {"role", &Row::role},
      {"failover_timeout", [](const Row& row) { return to_text(row.failover_timeout); }},
      {"since", &Row::since},
      {"info_bytes", [](const Row& row) { return null_unless(!row.info.empty(), row.info.size()); },
       omit_empty}};
  return table;
}

const FieldTable<StoredTask>& stored_task_table() {
  using Row = StoredTask;
  static const auto& table = *new FieldTable<Row>{
      {task_report_table(),
       &Row::summary,
       {"hostname", "agent_endpoint", "role", "class", "priority"}},
      {"state", [](const Row& row) { return to_string(row.task.status.state); }},
      {"launched_at", [](const Row& row) { return row.task.launched_at; }},
      {"address", [](const Row& row) { return task_address_text(row.task.details->address); },
       OnlyIf([](const Row& row) { return row.task.details->address != 0; })},
      {"kill_requested", [](const Row& row) { return row.task.kill_requested; }},
      {"acknowledged", [](const Row& row) { return row.task.acknowledged; }},
      {"ended_at", [](const Row& row) { return row.task.status.at; },
       OnlyIf([](const Row& row) { return is_terminal(row.task.status.state); })},
      {"steps", [](const Row& row) { return row.task.details->steps; }, task_step_table(),
       omit_empty},
      {"reserved", [](const Row& row) { return row.task.details->reserved; }, reserved_part_table(),
       omit_empty},
      {"volumes", [](const Row& row) { return row.task.details->volumes; }, omit_empty}};
  return table;
}

const FieldTable<RoleRecord>& stored_role_table() {
  using Row = RoleRecord;
  static const auto& table = *new FieldTable<Row>{
      {"name", &Row::name},
      {"weight", &Row::weight},
      {"guarantee", &Row::guarantee},
      {"limit", &Row::limit},
      {"class_max",
       [](const Row& row) {
         return null_unless(row.importance.task_class != TaskClass::standard,
                            row.importance.task_class);
       }},
      {"priority_max", [](const Row& row) {
         return null_unless(row.importance.has_priority, row.importance.priority);
       }}};
  return table;
}

const FieldTable<OperationRecord>& stored_operation_table() {
  using Row = OperationRecord;
  static const auto& table = *new FieldTable<Row>{
      {"id", [](const Row& row) { return row.id.value(); }},
      {"state", &Row::state},
      {"kind", &Row::kind},
      {"framework", &Row::framework},
      {"agent", &Row::agent},
      {"message", &Row::message},
      {"since", &Row::since},
      {"volume", [](const Row& row) { return row.volume.id; },
       OnlyIf([](const Row& row) { return is_of_volume(row.kind); })},
      {"reservation", &Row::reservation, reserved_part_table(), OnlyIf(names_reservation)}};
  return table;
}

const FieldTable<SecretRecord>& stored_secret_table() {
  using Row = SecretRecord;
  static const auto& table = *new FieldTable<Row>{
      {"name", &Row::name},         {"bytes", &Row::size},
      {"set_at", &Row::set_at},     {"set_by", &Row::set_by},
      {"revision", &Row::revision}, {"key", [](const Row& row) { return row.value.key; }}};
  return table;
}

const FieldTable<DocumentRecord>& stored_document_table() {
  using Row = DocumentRecord;
  static const auto& table = *new FieldTable<Row>{{"name", &Row::name},
                                                  {"revision", &Row::revision},
                                                  {"value", shown_document_value},
                                                  {"service", shown_document_service, omit_empty}};
  return table;
}

const FieldTable<AuditRecord>& stored_audit_table() {
  using Row = AuditRecord;
  static const auto& table =
      *new FieldTable<Row>{{"position", &Row::position},
                           {"at", &Row::at},
                           {"who", &Row::who},
                           {"what", &Row::what},
                           {"from", &Row::from, omit_empty},
                           {"refused", &Row::refused, omit_empty},
                           {"last_evicted", &Row::last_evicted,
                            OnlyIf([](const Row& row) { return row.last_evicted != 0; })}};
  return table;
}

const FieldTable<ReceiptRecord>& stored_receipt_table() {
  using Row = ReceiptRecord;
  static const auto& table =
      *new FieldTable<Row>{{"key", [](const Row& row) { return std::to_string(row.change.key); }},
                           {"position", &Row::position},
                           {"expires_at", [](const Row& row) { return row.terms.expires_at; }}};
  return table;
}

const FieldTable<EventRecord>& stored_event_table() {
  using Row = EventRecord;
  static const auto& table =
      *new FieldTable<Row>{{"at", [](const Row& row) { return row.first.at; }},
                           {"last_at", &Row::last_at},
                           {"count", &Row::count},
                           {"kind", [](const Row& row) { return row.first.kind; }},
                           {"reason", [](const Row& row) { return row.first.reason; }},
                           {"message", [](const Row& row) { return row.first.message; }},
                           {"actor", [](const Row& row) { return row.first.actor; }},
                           {"job", [](const Row& row) { return row.first.job; }},
                           {"task", [](const Row& row) { return row.first.task; }},
                           {"agent", [](const Row& row) { return row.first.agent; }}};
  return table;
}

const FieldTable<GrantRecord>& stored_grant_table() {
  using Row = GrantRecord;
  static const auto& table = *new FieldTable<Row>{
      {"id", &Row::id},         {"principal", &Row::principal}, {"role", &Row::role},
      {"job", &Row::job},       {"rights", &Row::rights},       {"users", &Row::users, omit_empty},
      {"set_at", &Row::set_at}, {"set_by", &Row::set_by}};
  return table;
}

const FieldTable<TokenRecord>& stored_token_table() {
  using Row = TokenRecord;
  static const auto& table =
      *new FieldTable<Row>{{"id", &Row::id},           {"principal", &Row::principal},
                           {"groups", &Row::groups},   {"description", &Row::description},
                           {"made_at", &Row::made_at}, {"expires_at", &Row::expires_at},
                           {"made_by", &Row::made_by}};
  return table;
}

}  // namespace

Json json_of(const TaskRecord& task) {
  const StoredTask row{task_row({.record = &task, .status = &task.status}, nullptr), task};
  return json_from<Json>(stored_task_table().json(row));
}
Json json_of(const FrameworkRecord& row) {
  return json_from<Json>(stored_framework_table().json(row));
}
Json json_of(const RoleRecord& row) { return json_from<Json>(stored_role_table().json(row)); }
Json json_of(const OperationRecord& row) {
  return json_from<Json>(stored_operation_table().json(row));
}
Json json_of(const SecretRecord& row) { return json_from<Json>(stored_secret_table().json(row)); }
Json json_of(const DocumentRecord& row) {
  return json_from<Json>(stored_document_table().json(row));
}
Json json_of(const AuditRecord& row) { return json_from<Json>(stored_audit_table().json(row)); }
Json json_of(const ReceiptRecord& row) { return json_from<Json>(stored_receipt_table().json(row)); }
Json json_of(const EventRecord& row) { return json_from<Json>(stored_event_table().json(row)); }
Json json_of(const GrantRecord& row) { return json_from<Json>(stored_grant_table().json(row)); }
Json json_of(const TokenRecord& row) { return json_from<Json>(stored_token_table().json(row)); }

}  // namespace operators
}  // namespace cluster
