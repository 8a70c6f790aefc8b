#include "adapters/operator_api/master/master_messages.hpp"

#include <utility>

#include "adapters/mesos/ids.hpp"
#include "adapters/operator_api/convert.hpp"
#include "adapters/operator_api/reservations.hpp"
#include "adapters/operator_api/task_facts.hpp"
#include "node/gateway/agent_address.hpp"

namespace cluster::gateway {
namespace {

using AgentService = AgentRecord::Service;
using FrameworkState = FrameworkRecord::State;

void put_amounts(const std::map<std::string, Scalar>& amounts,
                 google::protobuf::Map<std::string, mesos::Value::Scalar>& to) {
  for (const auto& [name, amount] : amounts) to[name].set_value(amount.to_double());
}

// Writes what the operation does.
void write_info(const OperationRecord& operation, mesos::Offer::Operation& to) {
  using Kind = OperationRecord::Kind;
  AgentResources resources;
  if (operation.kind == Kind::reserve || operation.kind == Kind::unreserve) {
    resources.add(operation.reservation);
  } else {
    resources.add(operation.volume);
  }
  const auto fill = [&](mesos::Offer::Operation::Type type, ResourceList& list) {
    to.set_type(type);
    append(resources, list, ReservationForm::newer);
  };
  switch (operation.kind) {
    case Kind::reserve:
      return fill(mesos::Offer::Operation::RESERVE, *to.mutable_reserve()->mutable_resources());
    case Kind::unreserve:
      return fill(mesos::Offer::Operation::UNRESERVE, *to.mutable_unreserve()->mutable_resources());
    case Kind::create_volume:
      return fill(mesos::Offer::Operation::CREATE, *to.mutable_create()->mutable_volumes());
    case Kind::destroy_volume:
      return fill(mesos::Offer::Operation::DESTROY, *to.mutable_destroy()->mutable_volumes());
    case Kind::grow_volume: {
      ResourceList volume;
      ResourceList addition;
      fill(mesos::Offer::Operation::GROW_VOLUME, volume);
      append(AgentResources{.reserved = {operation.reservation}}, addition, ReservationForm::newer);
      if (!volume.empty()) volume[0].Swap(to.mutable_grow_volume()->mutable_volume());
      if (!addition.empty()) addition[0].Swap(to.mutable_grow_volume()->mutable_addition());
      return;
    }
    case Kind::shrink_volume: {
      ResourceList volume;
      fill(mesos::Offer::Operation::SHRINK_VOLUME, volume);
      if (!volume.empty()) volume[0].Swap(to.mutable_shrink_volume()->mutable_volume());
      to.mutable_shrink_volume()->mutable_subtract()->set_value(
          operation.reservation.resources.scalar("disk").to_double());
      return;
    }
  }
}

class TaskLists {
 public:
  TaskLists(const ClusterIndex& cluster, MasterResponse::GetExecutors& executors)
      : cluster_(cluster), executors_(executors) {}

  void add(const std::vector<TaskEntry>& tasks,
           google::protobuf::RepeatedPtrField<mesos::Task>& to) {
    for (const TaskEntry& task : tasks) {
      const TaskRecord& record = *task.record;
      Submitted submitted = read_submitted(record.key, record.own_spec());
      if (!cluster_.shows_values_of(record)) hide_submitted_values(submitted);
      if (submitted.executor) {
        add_executor(task, *submitted.executor);
        continue;
      }
      const AgentEntry* agent = cluster_.find(record.agent);
      if (task.app != nullptr) describe(*task.app, *record.resources, submitted.task);
      write(TaskFacts{.key = record.key,
                      .name = record.name,
                      .agent = record.agent,
                      .resources = *record.resources,
                      .role = *task.role,
                      .state = task.state,
                      .status = *task.status,
                      .steps = *task.steps,
                      .address = agent ? agent->row->record.endpoint.host : std::string(),
                      .info = std::move(submitted.task),
                      .process = submitted.process,
                      .is_app = task.app != nullptr},
            *to.Add());
    }
  }

 private:
  void add_executor(const TaskEntry& task, mesos::executor::Event::Subscribed& subscribed) {
    if (is_terminal(task.state)) return;
    auto& executor = *executors_.add_executors();
    executor.mutable_executor_info()->Swap(subscribed.mutable_executor_info());
    append(*task.record->resources, *executor.mutable_executor_info()->mutable_resources());
    executor.mutable_agent_id()->set_value(mesos_id(task.record->agent));
  }

  const ClusterIndex& cluster_;
  MasterResponse::GetExecutors& executors_;
};

}  // namespace

void write(const AgentRecord& record, bool is_connected, const Resources& used,
           const Resources& offered, MasterResponse::GetAgents::Agent& to) {
  using Capability = mesos::AgentInfo::Capability;
  write(record, *to.mutable_agent_info());
  to.set_active(is_connected && record.service == AgentService::active);
  to.set_deactivated(record.service != AgentService::active);
  to.set_version(mesos_version);
  to.set_pid(agent_pid(record));
  write(record.since, *to.mutable_registered_time());
  append(all_of(record), *to.mutable_total_resources(), ReservationForm::both);
  append(used, *to.mutable_allocated_resources());
  append(offered, *to.mutable_offered_resources());
  for (auto type :
       {Capability::MULTI_ROLE, Capability::HIERARCHICAL_ROLE, Capability::RESERVATION_REFINEMENT,
        Capability::RESIZE_VOLUME, Capability::AGENT_DRAINING}) {
    to.add_capabilities()->set_type(type);
  }
  const bool is_drained = record.service == AgentService::drained;
  if (!is_drained && record.service != AgentService::draining) return;
  to.mutable_drain_info()->set_state(is_drained ? mesos::DRAINED : mesos::DRAINING);
  to.mutable_drain_info()->mutable_config();
}

void write(const FrameworkRecord& record, bool is_connected,
           MasterResponse::GetFrameworks::Framework& to) {
  write(record, *to.mutable_framework_info());
  to.set_active(is_connected);
  to.set_connected(is_connected);
  to.set_recovered(false);
  write(record.since, *to.mutable_registered_time());
  if (record.state == FrameworkState::removed) write(record.since, *to.mutable_unregistered_time());
}

void write(const ClusterIndex& cluster, MasterResponse::GetAgents& to) {
  for (const AgentEntry& agent : cluster.agents()) {
    const AgentRecord& record = agent.row->record;
    if (record.state != AgentRecord::State::registered) continue;
    write(record, agent.row->connected, agent.row->used, agent.offered, *to.add_agents());
  }
}

void write(const ClusterIndex& cluster, MasterResponse::GetFrameworks& to) {
  for (const FrameworkEntry& framework : cluster.frameworks()) {
    const wire::FrameworkRow& row = *framework.row;
    const bool is_removed = row.record.state == FrameworkState::removed;
    auto& one = is_removed ? *to.add_completed_frameworks() : *to.add_frameworks();
    write(row.record, row.connected, one);
    append(row.used, *one.mutable_allocated_resources(), row.record.role);
    for (const wire::FrameworkRow* role : framework.further_roles) {
      append(role->used, *one.mutable_allocated_resources(), role->record.role);
    }
    for (const master::OutstandingOffer* offer : framework.offers) {
      const std::string& role = cluster.role_of(offer->grant.framework);
      AgentResources offered = offer->reserves;
      offered.unreserved = offer->grant.resources;
      append(offered, *one.mutable_offered_resources(), ReservationForm::both, role);
      mesos::Offer& shown = *one.add_offers();
      shown.mutable_id()->set_value(std::to_string(offer->id.value()));
      shown.mutable_framework_id()->set_value(mesos_id(row.record.id));
      shown.mutable_agent_id()->set_value(mesos_id(offer->grant.agent));
      const AgentEntry* agent = cluster.find(offer->grant.agent);
      if (agent) shown.set_hostname(reachable_hostname(agent->row->record));
      append(offered, *shown.mutable_resources(), ReservationForm::both, role);
    }
  }
}

void write(const ClusterIndex& cluster, MasterResponse::GetRoles& to) {
  std::map<std::string, std::vector<const FrameworkId*>> frameworks;
  for (const FrameworkEntry& framework : cluster.frameworks()) {
    const FrameworkRecord& record = framework.row->record;
    if (record.state == FrameworkState::removed) continue;
    frameworks[record.role].push_back(&record.id);
    for (const wire::FrameworkRow* role : framework.further_roles) {
      frameworks[role->record.role].push_back(&record.id);
    }
  }
  const wire::AdminBody rows =
      operators::answer(wire::GetRoles{}, cluster.view(), cluster.rights());
  for (const wire::RoleRow& row : rows.get<wire::RoleRows>().rows) {
    mesos::Role& role = *to.add_roles();
    role.set_name(row.record.name);
    role.set_weight(row.record.weight.to_double());
    for (const FrameworkId* id : frameworks[row.record.name]) {
      role.add_frameworks()->set_value(mesos_id(*id));
    }
    append(row.used, *role.mutable_resources(), row.record.name);
  }
}

void write(const ClusterIndex& cluster, MasterResponse::GetWeights& to) {
  for (const auto& [name, role] : cluster.view().state.roles) {
    if (role.weight == Scalar::whole(1) || !cluster.rights().sees_role(name)) continue;
    mesos::WeightInfo& weight = *to.add_weight_infos();
    weight.set_role(name);
    weight.set_weight(role.weight.to_double());
  }
}

void write(const ClusterIndex& cluster, MasterResponse::GetQuota& to) {
  to.mutable_status();
  for (const auto& [name, role] : cluster.view().state.roles) {
    if (role.guarantee.empty() && role.limit.empty()) continue;
    if (!cluster.rights().sees_role(name)) continue;
    mesos::QuotaConfig& quota = *to.mutable_status()->add_configs();
    quota.set_role(name);
    put_amounts(role.guarantee, *quota.mutable_guarantees());
    put_amounts(role.limit, *quota.mutable_limits());
    // Older clients read only this.
    if (role.guarantee.empty()) continue;
    mesos::QuotaInfo& info = *to.mutable_status()->add_infos();
    info.set_role(name);
    Resources guarantee;
    for (const auto& [resource, amount] : role.guarantee) guarantee.set(resource, amount);
    append(guarantee, *info.mutable_guarantee());
  }
}

void write(const ClusterIndex& cluster, MasterResponse::GetOperations& to) {
  using State = OperationRecord::State;
  for (const auto& [id, record] : cluster.view().state.operations) {
    if (!cluster.rights().allows(Right::view, {}) && cluster.role_of(record.framework).empty())
      continue;
    mesos::Operation& operation = *to.add_operations();
    if (record.framework) {
      operation.mutable_framework_id()->set_value(mesos_id(record.framework));
      operation.mutable_info()->mutable_id()->set_value(mesos::operation_id_of(id.value()));
    }
    operation.mutable_agent_id()->set_value(mesos_id(record.agent));
    write_info(record, *operation.mutable_info());
    mesos::OperationStatus& status = *operation.mutable_latest_status();
    status.set_state(record.state == State::pending    ? mesos::OPERATION_PENDING
                     : record.state == State::finished ? mesos::OPERATION_FINISHED
                                                       : mesos::OPERATION_FAILED);
    if (!record.message.empty()) status.set_message(record.message);
    std::string uuid(id.value().rbegin(), id.value().rend());  // The ends differ most.
    uuid.resize(16);
    operation.mutable_uuid()->set_value(std::move(uuid));
  }
}

void write(const ClusterIndex& cluster, MasterResponse::GetTasks& to,
           MasterResponse::GetExecutors& executors) {
  TaskLists lists(cluster, executors);
  for (const FrameworkEntry& framework : cluster.frameworks()) {
    const bool is_removed = framework.row->record.state == FrameworkState::removed;
    lists.add(framework.tasks, is_removed ? *to.mutable_completed_tasks() : *to.mutable_tasks());
    lists.add(framework.completed, *to.mutable_completed_tasks());
  }
}

void write(const ClusterIndex& cluster, MasterResponse::GetState& to) {
  write(cluster, *to.mutable_get_tasks(), *to.mutable_get_executors());
  write(cluster, *to.mutable_get_frameworks());
  write(cluster, *to.mutable_get_agents());
}

}  // namespace cluster::gateway
