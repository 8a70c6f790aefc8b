#include "adapters/operator_api/old_json.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include "adapters/operator_api/convert.hpp"
#include "adapters/operator_api/reservations.hpp"
#include "node/gateway/agent_address.hpp"
#include "schema/mesos/cluster.pb.h"

namespace cluster::gateway {
namespace {

// Tools read these without asking whether they are there.
constexpr std::array<std::string_view, 4> usual_resources = {"cpus", "disk", "gpus", "mem"};

std::string text_of(const Ranges& ranges) {
  std::string text = "[";
  for (const Interval& range : ranges) {
    if (text.size() > 1) text += ", ";
    text += std::to_string(range.first) + "-" + std::to_string(range.end - 1);
  }
  return text + "]";
}

std::string text_of(const Items& items) {
  std::string text = "{";
  for (const std::string& item : items) text += (text.size() > 1 ? ", " : "") + item;
  return text + "}";
}

void write_step(JsonWriter& out, TaskState state, WallTime at, const std::string& container) {
  out.field("state", mesos::TaskState_Name(state_of(state)));
  out.field("timestamp", seconds_of(at));
  out.key("container_status");
  out.raw(container);
}

void write_statuses(JsonWriter& out, const TaskFacts& task) {
  std::string container = R"({"container_id":{"value":")" + task.container() + R"("})";
  if (!task.address.empty()) {
    container += R"(,"network_infos":[{"ip_addresses":[{"protocol":"IPv4","ip_address":")" +
                 task.address + R"("}]}])";
  }
  container += '}';
  out.open_array();
  for (const TaskDetails::Step& step : task.steps) {
    if (step.state == task.status.state) continue;
    out.open_object();
    write_step(out, step.state, step.at, container);
    out.close_object();
  }
  if (task.status.state != TaskState::staging) {
    out.open_object();
    write_step(out, task.status.state, task.status.at, container);
    if (task.status.healthy) out.field("healthy", *task.status.healthy);
    out.close_object();
  }
  out.close_array();
}

}  // namespace

void put_message(JsonWriter& out, std::string_view name, const mesos::Message& message) {
  out.key(name);
  out.raw(mesos::encode(message, mesos::Format::json));
}

void write(JsonWriter& out, const Resources& resources) {
  out.open_object();
  for (std::string_view name : usual_resources) {
    out.field(name, resources.scalar(name).to_double());
  }
  for (const auto& [name, value] : resources.values()) {
    if (name.starts_with(revocable_prefix)) {  // Mesos' name for it.
      out.field(name.substr(revocable_prefix.size()) + "_revocable",
                resources.scalar(name).to_double());
    }
    if (const auto* ranges = std::get_if<Ranges>(&value)) {
      out.field(name, text_of(*ranges));
    } else if (const auto* items = std::get_if<Items>(&value)) {
      out.field(name, text_of(*items));
    } else if (std::ranges::find(usual_resources, name) == usual_resources.end()) {
      out.field(name, std::get<Scalar>(value).to_double());
    }
  }
  out.close_object();
}

void write(JsonWriter& out, const mesos::Labels& labels) {
  out.open_array();
  for (const mesos::Label& label : labels.labels()) {
    out.open_object();
    out.field("key", label.key());
    if (label.has_value()) out.field("value", label.value());
    out.close_object();
  }
  out.close_array();
}

void write(JsonWriter& out, const mesos::CommandInfo& command) {
  out.open_object();
  out.field("shell", command.shell());
  if (command.has_value()) out.field("value", command.value());
  out.key("argv");
  out.open_array();
  for (const std::string& argument : command.arguments()) out.value(argument);
  out.close_array();
  if (command.has_environment()) put_message(out, "environment", command.environment());
  out.key("uris");
  out.open_array();
  for (const mesos::CommandInfo::URI& uri : command.uris()) {
    out.open_object();
    out.field("value", uri.value());
    out.field("executable", uri.executable());
    out.close_object();
  }
  out.close_array();
  out.close_object();
}

void write_members(JsonWriter& out, const mesos::ExecutorInfo& executor) {
  out.field("executor_id", executor.executor_id().value());
  out.field("name", executor.name());
  out.field("framework_id", executor.framework_id().value());
  out.key("command");
  write(out, executor.command());
  if (executor.has_labels()) {
    out.key("labels");
    write(out, executor.labels());
  }
  if (executor.has_type()) out.field("type", mesos::ExecutorInfo::Type_Name(executor.type()));
  if (executor.has_discovery()) put_message(out, "discovery", executor.discovery());
  if (executor.has_container()) put_message(out, "container", executor.container());
}

void write_attributes(JsonWriter& out, const std::map<std::string, std::string>& attributes) {
  out.open_object();
  for (const auto& [name, value] : attributes) {
    if (is_address_attribute(name)) continue;
    if (const auto number = number_of(value)) {
      out.field(name, *number);
    } else {
      out.field(name, value);
    }
  }
  out.close_object();
}

void write(JsonWriter& out, const TaskFacts& task) {
  const mesos::TaskInfo& info = task.info;
  const TaskKey key = task.shown_key();
  out.open_object();
  out.field("id", mesos_id(key.task));
  out.field("name", task.shown_name());
  out.field("framework_id", mesos_id(key.framework));
  out.field("executor_id", info.executor().executor_id().value());
  out.field("slave_id", mesos_id(task.agent));
  out.field("state", mesos::TaskState_Name(state_of(task.state)));
  out.key("resources");
  write(out, task.resources);
  out.field("role", task.role);
  out.key("statuses");
  write_statuses(out, task);
  if (info.command().has_user()) out.field("user", info.command().user());
  if (info.has_labels()) {
    out.key("labels");
    write(out, info.labels());
  }
  if (info.has_discovery()) put_message(out, "discovery", info.discovery());
  if (info.has_container()) put_message(out, "container", info.container());
  if (info.has_health_check()) put_message(out, "health_check", info.health_check());
  out.close_object();
}

void put_reservations(JsonWriter& out, const AgentRecord& agent) {
  const AgentResources all = all_of(agent);
  std::map<std::string, AgentResources> by_role;
  for (const Reservation& one : all.reserved) by_role[one.holders.back().role].add(one);
  for (const Volume& one : all.volumes) by_role[one.holders.back().role].add(one);
  out.key("reserved_resources");
  out.open_object();
  for (const auto& [role, resources] : by_role) {
    Resources sum = resources.total();
    for (const Volume& volume : resources.volumes) {
      Resources disk;
      disk.set("disk", volume.disk);
      if (sum.compatible(disk)) sum += disk;
    }
    put(out, role, sum);
  }
  out.close_object();
  put(out, "unreserved_resources", all.unreserved);
  if (by_role.empty()) return;
  out.key("reserved_resources_full");
  out.open_object();
  for (const auto& [role, resources] : by_role) {
    mesos::AgentInfo full;
    append(resources, *full.mutable_resources(), ReservationForm::both);
    out.key(role);
    out.open_array();
    for (const mesos::Resource& one : full.resources()) {
      out.raw(mesos::encode(one, mesos::Format::json));
    }
    out.close_array();
  }
  out.close_object();
}

}  // namespace cluster::gateway
