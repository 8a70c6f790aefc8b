#include "adapters/operator_api/task_facts.hpp"

#include <utility>

#include "adapters/operator_api/agent/agent_index.hpp"
#include "adapters/operator_api/app_tasks.hpp"
#include "adapters/operator_api/convert.hpp"
#include "adapters/operator_api/spec_parts_codec.hpp"
#include "api/model/hidden_values.hpp"

namespace cluster::gateway {
namespace {

void write_labels(const std::map<std::string, std::string>& labels, mesos::TaskInfo& to) {
  for (const auto& [key, value] : labels) {
    mesos::Label& label = *to.mutable_labels()->add_labels();
    label.set_key(key);
    label.set_value(value);
  }
}

// A task shares its machine's network unless it says otherwise, and is reached there in any case.
void write_container(const TaskFacts& task, mesos::TaskStatus& to) {
  to.mutable_container_status()->mutable_container_id()->set_value(task.container());
  const std::string& address = task.address;
  if (address.empty()) return;
  to.mutable_container_status()->add_network_infos()->add_ip_addresses()->set_ip_address(address);
}

void hide_mesos_command(mesos::CommandInfo& command) {
  if (command.has_value()) command.set_value(line_without_arguments(command.value()));
  if (command.arguments_size() > 0) {
    command.clear_arguments();
    command.add_arguments(std::string(hidden_value));
  }
  command.clear_environment();
  for (mesos::CommandInfo::URI& uri : *command.mutable_uris()) {
    if (uri.value().find_first_of("?@") != std::string::npos)
      uri.set_value(std::string(hidden_value));
  }
}

// Takes a TaskInfo or an ExecutorInfo.
template <class Info>
void hide_mesos_values(Info& info) {
  if (info.has_command()) hide_mesos_command(*info.mutable_command());
  info.clear_data();
  if (!info.container().has_docker()) return;
  for (mesos::Parameter& one : *info.mutable_container()->mutable_docker()->mutable_parameters())
    one.set_value(std::string(hidden_value));
}

}  // namespace

TaskKey TaskFacts::shown_key() const { return is_app ? app_task_key(key) : key; }

std::string TaskFacts::container() const {
  return container_id({key.framework, process.empty() ? key.task : process});
}

Submitted read_submitted(const TaskKey& key, const Bytes& spec) {
  const SpecParts parts = read_parts(spec);
  Submitted submitted{.process = TaskId(parts.executor)};
  if (parts.is_executor) {
    auto& executor = submitted.executor.emplace();
    if (executor.ParsePartialFromString(parts.data) && executor.has_executor_info()) {
      return submitted;
    }
    executor.Clear();
    executor.mutable_executor_info()->mutable_executor_id()->set_value(key.task.value());
    return submitted;
  }
  mesos::TaskInfo& task = submitted.task;
  // Other frameworks may have any bytes there.
  const bool is_mesos = !parts.data.empty() && task.ParseFromString(parts.data) &&
                        task.task_id().value() == mesos_id(key.task);
  const auto of_group = parts.labels.find(executor_label);
  if (is_mesos && of_group != parts.labels.end()) {
    task.mutable_executor()->mutable_executor_id()->set_value(of_group->second);
  }
  if (is_mesos) return submitted;
  task.Clear();
  if (!parts.labels.empty()) write_labels(parts.labels, task);
  if (!parts.executor.empty()) {
    task.mutable_executor()->mutable_executor_id()->set_value(parts.executor);
  }
  return submitted;
}

void hide_submitted_values(Submitted& submitted) {
  mesos::TaskInfo& task = submitted.task;
  hide_mesos_values(task);
  if (task.health_check().has_command())
    hide_mesos_command(*task.mutable_health_check()->mutable_command());
  if (submitted.executor) hide_mesos_values(*submitted.executor->mutable_executor_info());
}

void write(const TaskFacts& task, mesos::Task& to) {
  const TaskKey key = task.shown_key();
  to.set_name(task.shown_name());
  to.mutable_task_id()->set_value(mesos_id(key.task));
  to.mutable_framework_id()->set_value(mesos_id(key.framework));
  to.mutable_agent_id()->set_value(mesos_id(task.agent));
  to.set_state(state_of(task.state));
  append(task.resources, *to.mutable_resources(), task.role);
  for (const TaskDetails::Step& step : task.steps) {
    if (step.state == task.status.state) continue;
    mesos::TaskStatus& status = *to.add_statuses();
    status.mutable_task_id()->set_value(mesos_id(key.task));
    status.set_state(state_of(step.state));
    status.set_timestamp(seconds_of(step.at));
    write_container(task, status);
  }
  if (task.status.state != TaskState::staging) {
    mesos::TaskStatus& latest = *to.add_statuses();
    write(task.status, latest);
    *latest.mutable_task_id() = to.task_id();
    write_container(task, latest);
    to.set_status_update_state(latest.state());
  }
  const mesos::TaskInfo& info = task.info;
  if (info.has_executor()) *to.mutable_executor_id() = info.executor().executor_id();
  if (info.has_labels()) *to.mutable_labels() = info.labels();
  if (info.has_discovery()) *to.mutable_discovery() = info.discovery();
  if (info.has_container()) *to.mutable_container() = info.container();
  if (info.has_health_check()) *to.mutable_health_check() = info.health_check();
  if (info.has_kill_policy()) *to.mutable_kill_policy() = info.kill_policy();
  if (info.command().has_user()) to.set_user(info.command().user());
  *to.mutable_limits() = info.limits();
}

}  // namespace cluster::gateway
