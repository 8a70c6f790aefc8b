// The agent's state as messages of Mesos' operator API, and its metrics.
#include <chrono>
#include <utility>

#include "adapters/operator_api/agent/agent_pages.hpp"
#include "adapters/operator_api/convert.hpp"
#include "adapters/operator_api/task_facts.hpp"
#include "adapters/operator_api/usage_message.hpp"

namespace cluster::gateway {
namespace {

using TaskList = google::protobuf::RepeatedPtrField<mesos::Task>;

void append_tasks(const AgentView& view, const std::vector<AgentTask>& tasks, TaskList& to) {
  static const std::vector<TaskDetails::Step> no_steps;
  for (const AgentTask& task : tasks) {
    write(TaskFacts{.key = task.key,
                    .name = task.name,
                    .agent = view.agent.record.id,
                    .resources = task.resources,
                    .role = task.role,
                    .state = task.status.state,
                    .status = task.status,
                    .steps = no_steps,
                    .address = view.agent.record.endpoint.host,
                    .info = task.info,
                    .process = task.process,
                    .is_app = task.is_app},
          *to.Add());
  }
}

double seconds(Duration duration) { return std::chrono::duration<double>(duration).count(); }

}  // namespace

mesos::ResourceStatistics statistics_of(const TaskUsage& usage) {
  mesos::ResourceStatistics to;
  to.set_timestamp(seconds_of(usage.at));
  to.set_processes(usage.processes);
  to.set_threads(usage.threads);
  to.set_cpus_user_time_secs(seconds(usage.cpu_user));
  to.set_cpus_system_time_secs(seconds(usage.cpu_system));
  to.set_cpus_limit(usage.resources.cpus().to_double());
  to.set_cpus_nr_periods(static_cast<std::uint32_t>(usage.cpu_periods));
  to.set_cpus_nr_throttled(static_cast<std::uint32_t>(usage.cpu_periods_throttled));
  to.set_cpus_throttled_time_secs(seconds(usage.cpu_throttled));
  to.set_mem_total_bytes(usage.memory_bytes + usage.memory_file_bytes);
  to.set_mem_rss_bytes(usage.memory_anonymous_bytes);
  to.set_mem_anon_bytes(usage.memory_anonymous_bytes);
  to.set_mem_file_bytes(usage.memory_file_bytes);
  if (usage.memory_limit_bytes != 0) to.set_mem_limit_bytes(usage.memory_limit_bytes);
  if (!usage.network) return to;
  to.set_net_rx_bytes(usage.network->received_bytes);
  to.set_net_rx_packets(usage.network->received_packets);
  to.set_net_rx_errors(usage.network->received_errors);
  to.set_net_rx_dropped(usage.network->received_dropped);
  to.set_net_tx_bytes(usage.network->sent_bytes);
  to.set_net_tx_packets(usage.network->sent_packets);
  to.set_net_tx_errors(usage.network->sent_errors);
  to.set_net_tx_dropped(usage.network->sent_dropped);
  return to;
}

void write(const AgentView& view, AgentResponse::GetFrameworks& to) {
  for (const auto& [id, framework] : view.frameworks) {
    auto& one = framework.executors.empty() ? *to.add_completed_frameworks() : *to.add_frameworks();
    *one.mutable_framework_info() = framework.info;
  }
}

void write(const AgentView& view, AgentResponse::GetExecutors& to) {
  for (const auto& [id, framework] : view.frameworks) {
    for (const AgentExecutor& executor : framework.executors) {
      *to.add_executors()->mutable_executor_info() = executor.info;
    }
    for (const AgentExecutor& executor : framework.completed) {
      *to.add_completed_executors()->mutable_executor_info() = executor.info;
    }
  }
}

void write(const AgentView& view, AgentResponse::GetTasks& to) {
  for (const auto& [id, framework] : view.frameworks) {
    for (const AgentExecutor& executor : framework.executors) {
      append_tasks(view, executor.tasks, *to.mutable_launched_tasks());
      append_tasks(view, executor.completed, *to.mutable_terminated_tasks());
    }
  }
}

void write(const AgentView& view, AgentResponse::GetState& to) {
  write(view, *to.mutable_get_tasks());
  write(view, *to.mutable_get_executors());
  write(view, *to.mutable_get_frameworks());
}

void write(const AgentView& view, AgentResponse::GetContainers& to) {
  for (const auto& [id, framework] : view.frameworks) {
    for (const AgentExecutor& executor : framework.executors) {
      auto& container = *to.add_containers();
      container.mutable_framework_id()->set_value(mesos_id(id));
      *container.mutable_executor_id() = executor.info.executor_id();
      container.set_executor_name(executor.info.name());
      container.mutable_container_id()->set_value(container_id(executor.key));
      *container.mutable_container_status()->mutable_container_id() = container.container_id();
      for (const TaskUsage& usage : view.usage) {
        if (TaskKey{usage.framework, usage.task} == executor.key) {
          *container.mutable_resource_statistics() = statistics_of(usage);
        }
      }
    }
  }
}

void write(const agentlib::SandboxFile& file, mesos::FileInfo& to) {
  to.set_path(file.path);
  to.set_nlink(static_cast<std::int32_t>(file.links));
  to.set_size(file.size);
  write(file.modified, *to.mutable_mtime());
  to.set_mode(file.mode);
  to.set_uid(file.user);
  to.set_gid(file.group);
}

NamedValues agent_metrics(const AgentView& view, bool is_registered, const Metrics& own,
                          WallTime now) {
  NamedValues values;
  add_own(own, values);
  add_machine(values);
  values["slave/registered"] = is_registered ? 1 : 0;
  values["slave/uptime_secs"] =
      std::chrono::duration<double>(std::max(now, view.agent.started) - view.agent.started).count();
  Resources used;
  double executors = 0;
  double running = 0;
  double frameworks = 0;
  for (const auto& [id, framework] : view.frameworks) {
    if (!framework.executors.empty()) ++frameworks;
    for (const AgentExecutor& executor : framework.executors) {
      ++executors;
      running += static_cast<double>(executor.tasks.size());
      if (used.compatible(executor.resources)) used += executor.resources;
      for (const AgentTask& task : executor.tasks) {
        const bool is_counted = task.key == executor.key;
        if (!is_counted && used.compatible(task.resources)) used += task.resources;
      }
    }
  }
  values["slave/frameworks_active"] = frameworks;
  values["slave/executors_running"] = executors;
  values["slave/tasks_running"] = running;
  values["system/cpus_total"] = view.agent.record.total.cpus().to_double();
  add_resources("slave", view.agent.record.total, used, values);
  return values;
}

}  // namespace cluster::gateway
