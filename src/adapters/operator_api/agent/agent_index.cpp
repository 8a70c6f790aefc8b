#include "adapters/operator_api/agent/agent_index.hpp"

#include <algorithm>
#include <set>
#include <utility>

#include "adapters/operator_api/app_tasks.hpp"
#include "adapters/operator_api/convert.hpp"
#include "adapters/operator_api/task_facts.hpp"
#include "api/wire/spec_codec.hpp"

namespace cluster::gateway {
namespace {

// Mesos' ids of containers have no dots either.
constexpr std::string_view dot = "_x2E";

void fill_framework(const FrameworkId& id, AgentFramework& framework) {
  if (framework.info.has_id()) return;
  framework.info.mutable_id()->set_value(mesos_id(id));
  framework.info.set_name(id == marathon::apps_framework() ? marathon::framework_name
                                                           : mesos_id(id));
  framework.info.set_user("");
}

std::string allocation_role_of(const TaskSpec& spec) {
  if (!spec.job_role.empty()) return spec.job_role;
  const auto told = spec.command.environment.find("MESOS_ALLOCATION_ROLE");
  return told == spec.command.environment.end() ? "*" : told->second;
}

AgentTask task_of(const agentlib::TaskRow& row, const TaskSpec& spec, mesos::TaskInfo info) {
  const bool is_of_app = is_app(row.key, spec);
  if (is_of_app) describe(app_version_of(spec.command, spec.settings), spec.resources, info);
  return {.key = row.key,
          .name = spec.name,
          .resources = spec.resources,
          .status = row.status,
          .kill_requested = row.kill_requested,
          .info = std::move(info),
          .process = TaskId(spec.settings.executor),
          .is_app = is_of_app,
          .role = allocation_role_of(spec)};
}

void add_task(AgentExecutor& executor, AgentTask task) {
  auto& tasks = is_terminal(task.status.state) ? executor.completed : executor.tasks;
  tasks.push_back(std::move(task));
}

// The executor of a task with a process of its own, as Mesos names it.
AgentExecutor command_executor(const AgentTask& task) {
  AgentExecutor executor{.key = task.key, .resources = task.resources};
  const TaskKey shown = task.is_app ? app_task_key(task.key) : task.key;
  executor.info.mutable_executor_id()->set_value(mesos_id(shown.task));
  executor.info.mutable_framework_id()->set_value(mesos_id(shown.framework));
  executor.info.set_name("Command Executor (Task: " + mesos_id(shown.task) + ")");
  *executor.info.mutable_command() = task.info.command();
  return executor;
}

}  // namespace

std::map<FrameworkId, AgentFramework> index_tasks(const std::vector<agentlib::TaskRow>& rows,
                                                  const std::vector<TaskKey>& sandboxes) {
  std::map<FrameworkId, AgentFramework> frameworks;
  std::set<TaskKey> known;
  std::vector<std::pair<TaskId, AgentTask>> of_executors;  // Tasks with another task's process.
  for (const agentlib::TaskRow& row : rows) {
    known.insert(row.key);
    if (agentlib::is_hosts(row.key)) continue;
    auto spec = wire::decode_task_spec(row.spec.view());
    if (!spec) continue;
    AgentFramework& framework =
        frameworks[is_app(row.key, *spec) ? marathon::apps_framework()
                                          : whole_framework(row.key.framework)];
    if (!framework.info.has_id())
      framework.info.set_role(spec->job ? "*" : allocation_role_of(*spec));
    Submitted submitted = read_submitted(row.key, row.spec);
    hide_submitted_values(submitted);  // Only the masters show them, to those who may see them.
    if (submitted.executor) {
      if (submitted.executor->has_framework_info()) {
        framework.info = submitted.executor->framework_info();
      }
      framework.executors.push_back({.key = row.key,
                                     .info = submitted.executor->executor_info(),
                                     .resources = std::move(spec->resources)});
      continue;
    }
    AgentTask task = task_of(row, *spec, std::move(submitted.task));
    if (!spec->settings.executor.empty()) {
      of_executors.emplace_back(TaskId(spec->settings.executor), std::move(task));
      continue;
    }
    framework.executors.push_back(command_executor(task));
    add_task(framework.executors.back(), std::move(task));
  }
  for (auto& [id, task] : of_executors) {
    auto& executors = frameworks[whole_framework(task.key.framework)].executors;
    const auto executor =
        std::ranges::find(executors, TaskKey{task.key.framework, id}, &AgentExecutor::key);
    if (executor != executors.end()) add_task(*executor, std::move(task));
  }
  for (const TaskKey& key : sandboxes) {
    if (known.contains(key) || agentlib::is_hosts(key)) continue;
    AgentExecutor executor{.key = key};
    const auto executor_id = mesos::executor_id_of(key.task.value());
    executor.info.mutable_executor_id()->set_value(executor_id.value_or(mesos_id(key.task)));
    executor.info.mutable_framework_id()->set_value(mesos_id(key.framework));
    frameworks[whole_framework(key.framework)].completed.push_back(std::move(executor));
  }
  for (auto& [id, framework] : frameworks) fill_framework(id, framework);
  return frameworks;
}

std::string container_id(const TaskKey& executor) {
  std::string id = mesos::to_cluster_id(executor.framework.value() + "/" + executor.task.value());
  for (std::size_t at = id.find('.'); at != std::string::npos; at = id.find('.', at)) {
    id.replace(at, 1, dot);
  }
  return id;
}

TaskKey task_of_container(const std::string& container_id) {
  const std::string path = mesos::to_mesos_id(container_id);
  const std::size_t slash = path.find('/');
  if (slash == std::string::npos) return {};
  return {FrameworkId(path.substr(0, slash)), TaskId(path.substr(slash + 1))};
}

}  // namespace cluster::gateway
