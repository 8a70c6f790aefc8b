#include "adapters/operator_api/convert.hpp"

#include <algorithm>
#include <array>
#include <cmath>
#include <cstring>
#include <utility>

#include "adapters/mesos/task_message.hpp"
#include "adapters/operator_api/reservations.hpp"
#include "base/text/parse.hpp"
#include "node/gateway/agent_address.hpp"

namespace cluster::gateway {
namespace {

void write_value(const ResourceValue& value, mesos::Resource& to) {
  if (const auto* amount = std::get_if<Scalar>(&value)) {
    to.set_type(mesos::Value::SCALAR);
    to.mutable_scalar()->set_value(amount->to_double());
  } else if (const auto* ranges = std::get_if<Ranges>(&value)) {
    to.set_type(mesos::Value::RANGES);
    for (const Interval& one : *ranges) {
      mesos::Value::Range& range = *to.mutable_ranges()->add_range();
      range.set_begin(one.first);
      range.set_end(one.end - 1);
    }
  } else {
    to.set_type(mesos::Value::SET);
    for (const std::string& item : std::get<Items>(value)) to.mutable_set()->add_item(item);
  }
}

}  // namespace

void append(const Resources& resources, ResourceList& to, const std::string& allocated_to) {
  for (const auto& [name, value] : resources.values()) {
    mesos::Resource& resource = *to.Add();
    if (name.starts_with(revocable_prefix)) {
      resource.set_name(name.substr(revocable_prefix.size()));
      resource.mutable_revocable();
    } else {
      resource.set_name(name);
    }
    write_value(value, resource);
    resource.set_role("*");
    if (!allocated_to.empty()) resource.mutable_allocation_info()->set_role(allocated_to);
  }
}

std::map<std::string, std::string> labels_and_attributes(const AgentRecord& agent) {
  std::map<std::string, std::string> all = agent.labels;
  all.insert(agent.attributes.begin(), agent.attributes.end());
  return all;
}

std::optional<double> number_of(const std::string& attribute) {
  const auto number = to_number<double>(attribute);
  return number && std::isfinite(*number) ? number : std::nullopt;
}

void append(const std::map<std::string, std::string>& attributes, AttributeList& to) {
  for (const auto& [name, value] : attributes) {
    if (is_address_attribute(name)) continue;
    mesos::Attribute& attribute = *to.Add();
    attribute.set_name(name);
    if (const auto number = number_of(value)) {
      attribute.set_type(mesos::Value::SCALAR);
      attribute.mutable_scalar()->set_value(*number);
    } else {
      attribute.set_type(mesos::Value::TEXT);
      attribute.mutable_text()->set_value(value);
    }
  }
}

void write(WallTime at, mesos::TimeInfo& to) {
  to.set_nanoseconds(std::chrono::nanoseconds(at.time_since_epoch()).count());
}

double seconds_of(WallTime at) { return static_cast<double>(at.time_since_epoch().count()) / 1e3; }

void write(const MaintenanceWindow& window, mesos::Unavailability& to) {
  write(window.begins, *to.mutable_start());
  const auto length = window.ends - window.begins;
  to.mutable_duration()->set_nanoseconds(std::chrono::nanoseconds(length).count());
}

mesos::TaskState state_of(TaskState state) {
  // The numbers are the same: see `TaskState`.
  return static_cast<mesos::TaskState>(state);
}

std::optional<mesos::TaskStatus::Reason> reason_of(std::string_view reason) {
  using Status = mesos::TaskStatus;
  static constexpr std::array<std::pair<std::string_view, Status::Reason>, 22> reasons = {{
      {"agent_draining", Status::REASON_AGENT_DRAINING},
      {"agent_gone", Status::REASON_AGENT_REMOVED_BY_OPERATOR},
      {"agent_lost", Status::REASON_AGENT_REMOVED},
      {"disk", Status::REASON_CONTAINER_LAUNCH_FAILED},
      {"disk_limit", Status::REASON_CONTAINER_LIMITATION_DISK},
      {"disk_quota", Status::REASON_CONTAINER_LIMITATION_DISK},
      {"evicted", Status::REASON_CONTAINER_PREEMPTED},
      {"executor_ended", Status::REASON_EXECUTOR_TERMINATED},
      {"invalid_offers", Status::REASON_INVALID_OFFERS},
      {"invalid_task", Status::REASON_TASK_INVALID},
      {"launch_failed", Status::REASON_CONTAINER_LAUNCH_FAILED},
      {"launch_refused", Status::REASON_INVALID_OFFERS},
      {"machine_memory", Status::REASON_CONTAINER_LIMITATION_MEMORY},
      {"machine_restarted", Status::REASON_AGENT_RESTARTED},
      {"memory_limit", Status::REASON_CONTAINER_LIMITATION_MEMORY},
      {"permission", Status::REASON_TASK_UNAUTHORIZED},
      {"reconciliation", Status::REASON_RECONCILIATION},
      {"source", Status::REASON_CONTAINER_LAUNCH_FAILED},
      {"supervisor_died", Status::REASON_EXECUTOR_TERMINATED},
      {"time_limit", Status::REASON_MAX_COMPLETION_TIME_REACHED},
      {"unhealthy", Status::REASON_TASK_HEALTH_CHECK_STATUS_UPDATED},
      {"unknown_task", Status::REASON_TASK_UNKNOWN},
  }};
  const auto found =
      std::ranges::lower_bound(reasons, reason, {}, &decltype(reasons)::value_type::first);
  if (found == reasons.end() || found->first != reason) return std::nullopt;
  return found->second;
}

void write(const TaskStatus& status, mesos::TaskStatus& to) {
  to.mutable_task_id()->set_value(status.task.value());
  to.set_state(state_of(status.state));
  if (std::string message = mesos::message_of(status); !message.empty()) {
    to.set_message(std::move(message));
  }
  if (const auto reason = reason_of(status.reason)) to.set_reason(*reason);
  if (!status.data.empty()) to.set_data(status.data.data(), status.data.size());
  if (!status.agent.empty()) to.mutable_agent_id()->set_value(status.agent.value());
  if (status.at != WallTime()) to.set_timestamp(seconds_of(status.at));
  if (status.healthy) to.set_healthy(*status.healthy);
}

std::string agent_pid(const AgentRecord& agent) {
  return "slave(1)@" + to_string(http_address(agent));
}

void write_url(const std::string& hostname, const Endpoint& http, bool is_https, mesos::URL& to) {
  to.set_scheme(is_https ? "https" : "http");
  to.set_path("/slave(1)");
  mesos::Address& address = *to.mutable_address();
  address.set_hostname(hostname);
  address.set_ip(http.host);
  address.set_port(http.port);
}

void write(const AgentRecord& agent, mesos::AgentInfo& to) {
  to.set_hostname(reachable_hostname(agent));
  to.set_port(http_address(agent).port);
  // As the agent describes itself, so without what operators and frameworks have reserved.
  AgentResources own{.unreserved = agent.total};
  for (const Reservation& one : agent.reservations) {
    if (!one.holders.back().is_static) continue;
    own.add(one);
    if (own.unreserved.compatible(one.resources)) own.unreserved -= one.resources;
  }
  append(own, *to.mutable_resources(), ReservationForm::both);
  append(labels_and_attributes(agent), *to.mutable_attributes());
  to.mutable_id()->set_value(agent.id.value());
}

void write(const FrameworkRecord& framework, mesos::FrameworkInfo& to) {
  const bool has_info =
      !framework.info.empty() &&
      to.ParseFromArray(framework.info.data(), static_cast<int>(framework.info.size()));
  if (!has_info) {
    to.Clear();
    to.set_user("");
    to.set_role(framework.role);
    to.set_checkpoint(true);
  }
  to.set_name(framework.name);
  to.mutable_id()->set_value(framework.id.value());
  to.set_failover_timeout(std::chrono::duration<double>(framework.failover_timeout).count());
}

}  // namespace cluster::gateway
