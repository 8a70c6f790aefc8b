#include "adapters/scheduler_api/events.hpp"

#include <algorithm>
#include <limits>
#include <utility>

#include "adapters/mesos/ids.hpp"
#include "adapters/operator_api/convert.hpp"
#include "adapters/operator_api/reservations.hpp"
#include "base/bytes/crc32c.hpp"
#include "base/text/parse.hpp"
#include "cluster/usage.hpp"
#include "node/gateway/agent_address.hpp"

namespace cluster::gateway {
namespace {

using Status = mesos::TaskStatus;

std::string uuid_of(const std::string& subject, const AgentId& agent, std::uint64_t sequence) {
  std::string uuid;
  const auto add = [&uuid](std::uint64_t number, int bytes) {
    for (int i = bytes - 1; i >= 0; --i) uuid += static_cast<char>(number >> (8 * i) & 0xff);
  };
  add(crc32c(subject), 4);
  add(crc32c(agent.value()), 4);
  add(sequence, 8);
  return uuid;
}

// The same update has the same id whichever master sends it.
std::string update_uuid(const TaskStatus& status) {
  return uuid_of(status.task.value(), status.agent, status.sequence);
}

Status::Source source_of(const TaskStatus& status) {
  if (status.sequence == 0 || status.reason.starts_with("agent_")) return Status::SOURCE_MASTER;
  return status.exit || !is_terminal(status.state) ? Status::SOURCE_EXECUTOR : Status::SOURCE_AGENT;
}

bool is_killed_as_unhealthy(const TaskStatus& status) {
  return status.state == TaskState::failed && status.reason == "unhealthy";
}

// Frameworks look here for the address at which they reach the task. An executor may have told a
// better one.
void add_address(const std::string& address, Status& to) {
  if (address.empty() || to.container_status().network_infos_size() > 0) return;
  auto& told = *to.mutable_container_status()->add_network_infos()->add_ip_addresses();
  const bool is_old = address.find(':') == std::string::npos;
  told.set_protocol(is_old ? mesos::NetworkInfo::IPv4 : mesos::NetworkInfo::IPv6);
  told.set_ip_address(address);
}

SchedulerEvent event_of(SchedulerEvent::Type type) {
  SchedulerEvent event;
  event.set_type(type);
  return event;
}

}  // namespace

AgentResources resources_of(const wire::Offer& offer, const FrameworkTraits& framework) {
  AgentResources resources{
      .unreserved = offer.resources, .reserved = offer.reserved, .volumes = offer.volumes};
  if (!framework.refines_reservations) remove_refined(resources);
  if (!framework.takes_shared_volumes) {
    std::erase_if(resources.volumes, [](const cluster::Volume& one) { return one.is_shared; });
  }
  if (!framework.takes_revocable) {
    resources.unreserved.set(revocable_cpus, Scalar());
    resources.unreserved.set(revocable_mem, Scalar());
  }
  return resources;
}

void write(const wire::Offer& offer, const std::string& framework_id, const std::string& role,
           const FrameworkTraits& framework, mesos::Offer& to) {
  to.mutable_id()->set_value(offer_text(offer.id));
  to.mutable_framework_id()->set_value(framework_id);
  to.mutable_agent_id()->set_value(mesos::to_mesos_id(offer.agent.value()));
  const std::string& hostname = reachable_hostname(offer.hostname, offer.attributes);
  to.set_hostname(hostname);
  const Endpoint http = http_address(
      AgentRecord{.endpoint = {.host = hostname, .port = 0}, .attributes = offer.attributes});
  write_url(hostname, http, serves_https(offer.attributes), *to.mutable_url());
  append(resources_of(offer, framework), *to.mutable_resources(),
         framework.refines_reservations ? ReservationForm::newer : ReservationForm::older,
         framework.is_multi_role ? role : "");
  append(offer.attributes, *to.mutable_attributes());
  if (framework.is_multi_role) to.mutable_allocation_info()->set_role(role);
}

mesos::TaskState state_for(const TaskStatus& status, const FrameworkTraits& framework) {
  // Mesos' executor kills a task that is not healthy.
  if (is_killed_as_unhealthy(status)) return mesos::TASK_KILLED;
  // As when a QoS controller of Mesos takes revocable resources back.
  if (status.state == TaskState::failed && status.reason == "evicted") {
    return framework.is_partition_aware ? mesos::TASK_GONE : mesos::TASK_LOST;
  }
  if (status.state == TaskState::dropped && !framework.is_partition_aware) return mesos::TASK_LOST;
  if (status.state != TaskState::lost || !framework.is_partition_aware)
    return state_of(status.state);
  if (status.reason == "invalid_offers") return mesos::TASK_DROPPED;
  // The cluster ends the tasks of a lost agent for good, so they are not merely unreachable.
  return status.reason == "agent_gone" ? mesos::TASK_GONE_BY_OPERATOR : mesos::TASK_GONE;
}

SchedulerEvent update_event(const TaskStatus& status, const FrameworkTraits& framework,
                            const TaskPlace& place) {
  SchedulerEvent event = event_of(SchedulerEvent::UPDATE);
  Status& to = *event.mutable_update()->mutable_status();
  // An executor's own status arrives unchanged. If the agent ends the task, `data` still has the
  // executor's last one.
  const bool is_of_executor =
      !status.data.empty() &&
      to.ParsePartialFromArray(status.data.data(), static_cast<int>(status.data.size())) &&
      to.has_task_id() &&
      (to.state() == state_of(status.state) || to.state() > mesos::TASK_DROPPED);
  if (!is_of_executor) {
    to.Clear();
    write(status, to);
    to.clear_data();
    to.set_source(source_of(status));
    if (is_killed_as_unhealthy(status)) to.set_healthy(false);
    if (status.healthy && !to.has_reason()) {
      to.set_reason(Status::REASON_TASK_HEALTH_CHECK_STATUS_UPDATED);
    }
    if (status.state == TaskState::failed && !to.has_reason()) {
      to.set_reason(Status::REASON_COMMAND_EXECUTOR_FAILED);
    }
    if (!place.executor.empty()) {
      to.mutable_executor_id()->set_value(place.executor);
    } else if (status.sequence > 0) {
      to.mutable_executor_id()->set_value(mesos::to_mesos_id(status.task.value()));
    }
  }
  add_address(place.address, to);
  to.mutable_task_id()->set_value(mesos::to_mesos_id(status.task.value()));
  to.set_state(state_for(status, framework));
  if (status.agent) to.mutable_agent_id()->set_value(mesos::to_mesos_id(status.agent.value()));
  if (status.sequence > 0 && to.uuid().size() != 16) to.set_uuid(update_uuid(status));
  if (status.sequence == 0) to.clear_uuid();
  return event;
}

SchedulerEvent reconciled_event(const Reconciled& task, const FrameworkTraits& framework) {
  TaskStatus known = task.status.value_or(TaskStatus{.task = task.task, .state = TaskState::lost});
  known.sequence = 0;
  if (!known.agent) known.agent = task.agent;
  SchedulerEvent event = update_event(known, framework, task.place);
  Status& to = *event.mutable_update()->mutable_status();
  to.set_source(Status::SOURCE_MASTER);
  to.set_reason(Status::REASON_RECONCILIATION);
  to.set_message("Reconciliation: Latest task state");
  if (task.status) return event;
  if (!task.agent_state) {
    to.set_message("Reconciliation: Task is unknown");
    if (framework.is_partition_aware) to.set_state(mesos::TASK_UNKNOWN);
  } else if (*task.agent_state == AgentRecord::State::registered) {
    to.set_message("Reconciliation: Task is unknown to the agent");
    if (framework.is_partition_aware) to.set_state(mesos::TASK_GONE);
  } else if (*task.agent_state == AgentRecord::State::unreachable) {
    to.set_message("Reconciliation: Task is unreachable");
    if (framework.is_partition_aware) to.set_state(mesos::TASK_UNREACHABLE);
  } else {
    to.set_message("Reconciliation: Task is gone");
    if (framework.is_partition_aware) to.set_state(mesos::TASK_GONE_BY_OPERATOR);
  }
  return event;
}

SchedulerEvent refused_event(const mesos::TaskID& task, const mesos::AgentID* agent,
                             mesos::TaskState state, Status::Reason reason,
                             const std::string& message) {
  SchedulerEvent event = event_of(SchedulerEvent::UPDATE);
  Status& status = *event.mutable_update()->mutable_status();
  *status.mutable_task_id() = task;
  if (agent != nullptr) *status.mutable_agent_id() = *agent;
  status.set_state(state);
  status.set_source(Status::SOURCE_MASTER);
  status.set_reason(reason);
  status.set_message(message);
  const auto now = std::chrono::system_clock::now().time_since_epoch();
  status.set_timestamp(std::chrono::duration<double>(now).count());
  return event;
}

SchedulerEvent rescind_event(OfferId offer) {
  SchedulerEvent event = event_of(SchedulerEvent::RESCIND);
  event.mutable_rescind()->mutable_offer_id()->set_value(offer_text(offer));
  return event;
}

SchedulerEvent operation_event(const OperationRecord& operation, bool is_kept) {
  using State = OperationRecord::State;
  SchedulerEvent event = event_of(SchedulerEvent::UPDATE_OPERATION_STATUS);
  mesos::OperationStatus& status = *event.mutable_update_operation_status()->mutable_status();
  status.mutable_operation_id()->set_value(mesos::operation_id_of(operation.id.value()));
  status.mutable_agent_id()->set_value(mesos::to_mesos_id(operation.agent.value()));
  if (!operation.message.empty()) status.set_message(operation.message);
  switch (operation.state) {
    case State::pending: status.set_state(mesos::OPERATION_PENDING); break;
    case State::finished: status.set_state(mesos::OPERATION_FINISHED); break;
    case State::failed:
      status.set_state(is_kept ? mesos::OPERATION_FAILED : mesos::OPERATION_ERROR);
      break;
  }
  if (!is_kept) return event;
  const auto since = static_cast<std::uint64_t>(operation.since.time_since_epoch().count());
  status.mutable_uuid()->set_value(uuid_of(operation.id.value(), operation.agent, since));
  return event;
}

SchedulerEvent reconciled_event(const ReconciledOperation& operation) {
  if (operation.record) {
    SchedulerEvent event = operation_event(*operation.record, true);
    event.mutable_update_operation_status()->mutable_status()->clear_uuid();
    return event;
  }
  SchedulerEvent event = event_of(SchedulerEvent::UPDATE_OPERATION_STATUS);
  mesos::OperationStatus& status = *event.mutable_update_operation_status()->mutable_status();
  status.mutable_operation_id()->set_value(operation.id);
  status.set_state(mesos::OPERATION_UNKNOWN);
  return event;
}

SchedulerEvent error_event(const std::string& message) {
  SchedulerEvent event = event_of(SchedulerEvent::ERROR);
  event.mutable_error()->set_message(message);
  return event;
}

std::string offer_text(OfferId id) { return std::to_string(id.value()); }

OfferId parse_offer(const std::string& text) {
  return OfferId(
      to_number<std::uint64_t>(text).value_or(std::numeric_limits<std::uint64_t>::max()));
}

}  // namespace cluster::gateway
