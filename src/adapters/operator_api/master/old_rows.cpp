#include "adapters/operator_api/master/old_rows.hpp"

#include <algorithm>
#include <utility>

#include "adapters/operator_api/convert.hpp"
#include "adapters/operator_api/master/master_facts.hpp"
#include "adapters/operator_api/reservations.hpp"
#include "adapters/operator_api/task_facts.hpp"
#include "node/gateway/agent_address.hpp"

namespace cluster::gateway {
namespace {

using AgentService = AgentRecord::Service;

void put_states(JsonWriter& out, const TasksByState& states) {
  for (std::size_t i = 0; i < states.size(); ++i) {
    out.field(mesos::TaskState_Name(static_cast<mesos::TaskState>(i)), states[i]);
  }
}

template <class Id>
void put_ids(JsonWriter& out, std::string_view name, const std::vector<const Id*>& ids) {
  out.key(name);
  out.open_array();
  for (const Id* id : ids) out.value(mesos_id(*id));
  out.close_array();
}

Resources used_by(const FrameworkEntry& framework) {
  Resources used = framework.row->used;
  for (const wire::FrameworkRow* role : framework.further_roles) {
    if (used.compatible(role->used)) used += role->used;
  }
  return used;
}

// Writes what summaries have too.
void put_summary(JsonWriter& out, const FrameworkEntry& framework,
                 const mesos::FrameworkInfo& info) {
  const wire::FrameworkRow& row = *framework.row;
  Resources offered;
  for (const master::OutstandingOffer* offer : framework.offers) {
    const Resources total = offer->total();
    if (offered.compatible(total)) offered += total;
  }
  out.field("id", info.id().value());
  out.field("name", info.name());
  put(out, "used_resources", used_by(framework));
  put(out, "offered_resources", offered);
  out.key("capabilities");
  out.open_array();
  for (const auto& capability : info.capabilities()) {
    out.value(mesos::FrameworkInfo::Capability::Type_Name(capability.type()));
  }
  out.close_array();
  out.field("hostname", info.hostname());
  out.field("webui_url", info.webui_url());
  out.field("active", row.connected);
  out.field("connected", row.connected);
  out.field("recovered", false);
}

void put_info(JsonWriter& out, const FrameworkRecord& record, const mesos::FrameworkInfo& info) {
  const bool is_removed = record.state == FrameworkRecord::State::removed;
  out.field("user", info.user());
  out.field("failover_timeout", info.failover_timeout());
  out.field("checkpoint", info.checkpoint());
  out.field("registered_time", seconds_of(record.since));
  out.field("unregistered_time", is_removed ? seconds_of(record.since) : 0.0);
  if (info.has_principal()) out.field("principal", info.principal());
  if (info.roles().empty()) {
    out.field("role", info.role());
  } else {
    put_texts(out, "roles", info.roles());
  }
  if (info.has_labels()) put(out, "labels", info.labels());
}

void write_offer(JsonWriter& out, const master::OutstandingOffer& offer) {
  out.open_object();
  out.field("id", std::to_string(offer.id.value()));
  out.field("framework_id", mesos_id(offer.grant.framework));
  out.field("slave_id", mesos_id(offer.grant.agent));
  put(out, "resources", offer.total());
  out.close_object();
}

}  // namespace

bool is_active(const wire::AgentRow& row) {
  return row.record.state == AgentRecord::State::registered && row.connected &&
         row.record.service == AgentService::active;
}

void write(JsonWriter& out, const AgentEntry& agent, Detail detail) {
  const wire::AgentRow& row = *agent.row;
  const AgentRecord& record = row.record;
  out.open_object();
  out.field("id", mesos_id(record.id));
  out.field("hostname", reachable_hostname(record));
  out.field("port", http_address(record).port);
  out.key("attributes");
  write_attributes(out, labels_and_attributes(record));
  out.field("pid", agent_pid(record));
  out.field("registered_time", seconds_of(record.since));
  put(out, "resources", record.total);
  put(out, "used_resources", row.used);
  put(out, "offered_resources", agent.offered);
  put_reservations(out, record);
  out.field("active", is_active(row));
  out.field("deactivated", record.service != AgentService::active);
  out.field("version", mesos_version);
  out.key("capabilities");
  out.raw(
      R"(["MULTI_ROLE","HIERARCHICAL_ROLE","RESERVATION_REFINEMENT","RESIZE_VOLUME","AGENT_DRAINING"])");
  if (detail == Detail::summary) {
    put_states(out, agent.states);
    put_ids(out, "framework_ids", agent.frameworks);
  }
  out.close_object();
}

void write(JsonWriter& out, const ClusterIndex& cluster, const FrameworkEntry& framework,
           Detail detail) {
  const FrameworkRecord& record = framework.row->record;
  mesos::FrameworkInfo info;
  write(record, info);
  out.open_object();
  put_summary(out, framework, info);
  if (detail == Detail::summary) {
    put_states(out, framework.states);
    put_ids(out, "slave_ids", framework.agents);
    return out.close_object();
  }
  put_info(out, record, info);
  put(out, "resources", used_by(framework));
  TaskWriter tasks(out, cluster);
  tasks.write_all("tasks", framework.tasks);
  put_empty_array(out, "unreachable_tasks");
  tasks.write_all("completed_tasks", framework.completed);
  tasks.write_executors();
  out.key("offers");
  out.open_array();
  for (const master::OutstandingOffer* offer : framework.offers) write_offer(out, *offer);
  out.close_array();
  out.close_object();
}

void TaskWriter::write_all(std::string_view name, const std::vector<TaskEntry>& tasks) {
  out_.key(name);
  out_.open_array();
  for (const TaskEntry& task : tasks) write_one(task);
  out_.close_array();
}

void TaskWriter::write_one(const TaskEntry& task) {
  const TaskRecord& record = *task.record;
  Submitted submitted = read_submitted(record.key, record.own_spec());
  if (!cluster_.shows_values_of(record)) hide_submitted_values(submitted);
  if (submitted.executor) {
    if (!is_terminal(task.state)) executors_.push_back({&record, *std::move(submitted.executor)});
    return;
  }
  if (task.app != nullptr) describe(*task.app, *record.resources, submitted.task);
  write(out_, TaskFacts{.key = record.key,
                        .name = record.name,
                        .agent = record.agent,
                        .resources = *record.resources,
                        .role = *task.role,
                        .state = task.state,
                        .status = *task.status,
                        .steps = *task.steps,
                        .address = address_of(record.agent),
                        .info = std::move(submitted.task),
                        .process = submitted.process,
                        .is_app = task.app != nullptr});
}

void TaskWriter::write_executors() {
  out_.key("executors");
  out_.open_array();
  for (const auto& [record, subscribed] : executors_) {
    out_.open_object();
    write_members(out_, subscribed.executor_info());
    put(out_, "resources", *record->resources);
    out_.field("slave_id", mesos_id(record->agent));
    out_.close_object();
  }
  out_.close_array();
}

const std::string& TaskWriter::address_of(const AgentId& agent) const {
  static const std::string unknown;
  const AgentEntry* entry = cluster_.find(agent);
  return entry ? entry->row->record.endpoint.host : unknown;
}

}  // namespace cluster::gateway
