// Rows of the cluster's state as JSON.
#include <map>
#include <nlohmann/json.hpp>
#include <utility>

#include "api/lists/json/json_parts.hpp"
#include "api/lists/lists.hpp"
#include "api/lists/text.hpp"
#include "api/model/holdings.hpp"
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
struct Words<Volume::State> {
  static constexpr std::array<std::string_view, 3> all{"creating", "ready", "destroying"};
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

Json holders_json(const Holders& holders) {
  return list_json(holders, [](const Holder& holder) {
    Json json = {{"role", holder.role}, {"static", holder.is_static}};
    if (!holder.principal.empty()) json["principal"] = holder.principal;
    if (!holder.labels.empty()) json["labels"] = holder.labels;
    return json;
  });
}
Json reservation_json(const Reservation& one) {
  return {{"for", holders_json(one.holders)}, {"resources", one.resources.to_string()}};
}
Json volume_json(const Volume& volume) {
  Json json = {{"id", volume.id.value()},
               {"state", word_of(volume.state)},
               {"for", holders_json(volume.holders)},
               {"disk", volume.disk.to_double()},
               {"shared", volume.is_shared},
               {"since", iso_text(volume.since)}};
  if (!volume.target.empty()) json["target"] = volume.target;
  return json;
}

Json amounts_json(const std::map<std::string, Scalar>& amounts) {
  Json json = Json::object();
  for (const auto& [name, amount] : amounts) json[name] = amount.to_double();
  return json;
}

}  // namespace

Json json_of(const AgentRecord& agent) {
  const wire::AgentRow row{.record = agent, .connected = true};
  Json json = row_json(wire::AgentRows{{row}});
  for (const char* of_leader : {"tasks", "cpus_used", "mem_used", "version", "problem"})
    json.erase(of_leader);
  json["service"] = registry::to_string(agent.service);
  if (!agent.reservations.empty()) {
    json["reservations"] = list_json(agent.reservations, reservation_json);
  }
  if (!agent.volumes.empty()) json["volumes"] = list_json(agent.volumes, volume_json);
  if (agent.maintenance) {
    json["maintenance"] = {{"begins", iso_text(agent.maintenance->begins)},
                           {"ends", iso_text(agent.maintenance->ends)}};
  }
  return json;
}

Json json_of(const FrameworkRecord& framework) {
  Json json = {{"id", framework.id.value()},
               {"state", word_of(framework.state)},
               {"name", framework.name},
               {"role", framework.role},
               {"failover_timeout", to_text(framework.failover_timeout)},
               {"since", iso_text(framework.since)}};
  if (!framework.info.empty()) json["info_bytes"] = framework.info.size();
  return json;
}

Json json_of(const TaskRecord& task) {
  const TaskStatus& status = task.status;
  Json json = task_json(task_row({.record = &task, .status = &status}, nullptr));
  for (const char* of_others : {"hostname", "agent_endpoint", "role", "class", "priority"}) {
    json.erase(of_others);
  }
  json["state"] = to_string(status.state);
  json["launched_at"] = iso_text(task.launched_at);
  if (task.details->address != 0) json["address"] = task_address_text(task.details->address);
  json["kill_requested"] = task.kill_requested;
  json["acknowledged"] = task.acknowledged;
  if (is_terminal(status.state)) json["ended_at"] = iso_text(status.at);
  const TaskDetails& details = *task.details;
  if (!details.steps.empty()) json["steps"] = list_json(details.steps, step_json);
  if (!details.reserved.empty()) json["reserved"] = list_json(details.reserved, reservation_json);
  for (const VolumeId& volume : details.volumes) json["volumes"].push_back(volume.value());
  return json;
}

Json json_of(const RoleRecord& role) {
  const ImportanceLimit& most = role.importance;
  const bool has_class = most.task_class != TaskClass::standard;
  return {{"name", role.name},
          {"weight", role.weight.to_double()},
          {"guarantee", amounts_json(role.guarantee)},
          {"limit", amounts_json(role.limit)},
          {"class_max", has_class ? Json(word_of(most.task_class)) : Json()},
          {"priority_max", most.has_priority ? Json(most.priority) : Json()}};
}

Json json_of(const OperationRecord& one) {
  Json json = {{"id", one.id.value()},        {"state", word_of(one.state)},
               {"kind", word_of(one.kind)},   {"framework", one.framework.value()},
               {"agent", one.agent.value()},  {"message", one.message},
               {"since", iso_text(one.since)}};
  if (is_of_volume(one.kind)) json["volume"] = one.volume.id.value();
  const bool changes_size = one.kind == OperationRecord::Kind::grow_volume ||
                            one.kind == OperationRecord::Kind::shrink_volume;
  if (changes_size || !is_of_volume(one.kind))
    json["reservation"] = reservation_json(one.reservation);
  return json;
}

Json json_of(const SecretRecord& secret) {
  return {
      {"name", secret.name},     {"bytes", secret.size},        {"set_at", iso_text(secret.set_at)},
      {"set_by", secret.set_by}, {"revision", secret.revision}, {"key", secret.value.key}};
}

Json json_of(const DocumentRecord& document) {
  Json value = json_from<Json>(document.value.view());
  // The environments of its commands may contain passwords.
  if (schedule_of_document(document.name) && value.is_object()) {
    value.erase("job");
    value.erase("notes");
  }
  Json json = {{"name", document.name},
               {"revision", document.revision},
               {"value", value.is_discarded() ? Json(document.value.size()) : value}};
  if (service_of_document(document.name)) {
    const auto service = documents::services.read(&document);
    if (service) json["service"] = json_of(*service);
  }
  return json;
}

Json json_of(const AuditRecord& row) {
  Json json = {
      {"position", row.position}, {"at", iso_text(row.at)}, {"who", row.who}, {"what", row.what}};
  if (!row.from.empty()) json["from"] = row.from;
  if (!row.refused.empty()) json["refused"] = row.refused;
  return json;
}

Json json_of(const ReceiptRecord& row) {
  return {{"key", std::to_string(row.change.key)},
          {"position", row.position},
          {"expires_at", iso_text(row.terms.expires_at)}};
}

Json json_of(const EventRecord& row) {
  const EventFacts& event = row.first;
  return {{"at", iso_text(event.at)}, {"last_at", iso_text(row.last_at)},
          {"count", row.count},       {"kind", event.kind},
          {"reason", event.reason},   {"message", event.message},
          {"actor", event.actor},     {"job", event.job},
          {"task", event.task},       {"agent", event.agent}};
}

Json json_of(const GrantRecord& grant) {
  Json json = {{"id", grant.id},
               {"principal", grant.principal},
               {"role", grant.role},
               {"job", grant.job},
               {"rights", grant.rights}};
  if (!grant.users.empty()) json["users"] = grant.users;
  json["set_at"] = iso_text(grant.set_at);
  json["set_by"] = grant.set_by;
  return json;
}

Json json_of(const TokenRecord& token) {
  return {{"id", token.id},
          {"principal", token.principal},
          {"groups", token.groups},
          {"description", token.description},
          {"made_at", iso_text(token.made_at)},
          {"expires_at", iso_text(token.expires_at)},
          {"made_by", token.made_by}};
}

}  // namespace operators
}  // namespace cluster
