// The bodies of an agent's older endpoints.
#include "adapters/operator_api/agent/agent_pages.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include "adapters/operator_api/app_tasks.hpp"
#include "adapters/operator_api/convert.hpp"
#include "adapters/operator_api/master/master_facts.hpp"
#include "adapters/operator_api/old_json.hpp"
#include "adapters/operator_api/usage_message.hpp"
#include "agentlib/process/task_directory.hpp"
#include "node/gateway/agent_address.hpp"

namespace cluster::gateway {
namespace {

void write_agent_task(JsonWriter& out, const AgentView& view, const AgentTask& task) {
  static const std::vector<TaskDetails::Step> no_steps;
  const bool is_killing = task.kill_requested && !is_terminal(task.status.state);
  write(out, TaskFacts{.key = task.key,
                       .name = task.name,
                       .agent = view.agent.record.id,
                       .resources = task.resources,
                       .role = task.role,
                       .state = is_killing ? TaskState::killing : task.status.state,
                       .status = task.status,
                       .steps = no_steps,
                       .address = view.agent.record.endpoint.host,
                       .info = task.info,
                       .process = task.process,
                       .is_app = task.is_app});
}

void write_executor(JsonWriter& out, const AgentView& view, const AgentExecutor& executor) {
  const auto put_tasks = [&](std::string_view name, const std::vector<AgentTask>& tasks) {
    out.key(name);
    out.open_array();
    for (const AgentTask& task : tasks) write_agent_task(out, view, task);
    out.close_array();
  };
  out.open_object();
  out.field("id", executor.info.executor_id().value());
  out.field("name", executor.info.name());
  out.field("source", executor.info.executor_id().value());
  out.field("container", container_id(executor.key));
  out.field("directory", agentlib::sandbox_directory(view.agent.directory, executor.key));
  put(out, "resources", executor.resources);
  if (executor.info.has_labels()) put(out, "labels", executor.info.labels());
  put_tasks("tasks", executor.tasks);
  put_empty_array(out, "queued_tasks");
  put_tasks("completed_tasks", executor.completed);
  out.close_object();
}

void write_executors(JsonWriter& out, std::string_view name, const AgentView& view,
                     const std::vector<AgentExecutor>& executors) {
  out.key(name);
  out.open_array();
  for (const AgentExecutor& executor : executors) write_executor(out, view, executor);
  out.close_array();
}

void write_agent_framework(JsonWriter& out, const AgentView& view,
                           const AgentFramework& framework) {
  const mesos::FrameworkInfo& info = framework.info;
  out.open_object();
  out.field("id", info.id().value());
  out.field("name", info.name());
  out.field("user", info.user());
  out.field("failover_timeout", info.failover_timeout());
  out.field("checkpoint", info.checkpoint());
  out.field("hostname", info.hostname());
  out.field("role", info.role());
  write_executors(out, "executors", view, framework.executors);
  write_executors(out, "completed_executors", view, framework.completed);
  out.close_object();
}

// Returns the executor that a task's process belongs to.
const AgentExecutor* executor_of(const AgentView& view, const TaskUsage& usage) {
  const TaskKey key{usage.framework, usage.task};
  for (const FrameworkId& id : {whole_framework(key.framework), marathon::apps_framework()}) {
    const auto framework = view.frameworks.find(id);
    if (framework == view.frameworks.end()) continue;
    const auto& executors = framework->second.executors;
    const auto found = std::ranges::find(executors, key, &AgentExecutor::key);
    if (found != executors.end()) return &*found;
  }
  return nullptr;
}

// Writes an object for each process with its usage, and calls `put_more` for further members.
template <class F>
std::string usage_page(const AgentView& view, F put_more) {
  std::string text;
  JsonWriter out(text);
  out.open_array();
  for (const TaskUsage& usage : view.usage) {
    const AgentExecutor* executor = executor_of(view, usage);
    if (executor == nullptr) continue;
    out.open_object();
    const std::string& framework = executor->info.framework_id().value();
    out.field("framework_id", framework.empty() ? mesos_id(usage.framework) : framework);
    out.field("executor_id", executor->info.executor_id().value());
    out.field("executor_name", executor->info.name());
    out.field("source", executor->info.executor_id().value());
    put_message(out, "statistics", statistics_of(usage));
    put_more(out, *executor);
    out.close_object();
  }
  out.close_array();
  return text;
}

}  // namespace

std::string agent_state_page(const AgentView& view) {
  const AgentRecord& record = view.agent.record;
  std::string text;
  JsonWriter out(text);
  out.open_object();
  out.field("version", mesos_version);
  out.field("start_time", seconds_of(view.agent.started));
  out.field("id", mesos_id(record.id));
  out.field("pid", agent_pid(record));
  out.field("hostname", reachable_hostname(record));
  put(out, "resources", record.total);
  put_reservations(out, record);
  out.key("attributes");
  write_attributes(out, record.attributes);
  out.key("flags");
  out.open_object();
  for (const auto& [name, value] : view.agent.flags) out.field(name, value);
  out.close_object();
  out.key("frameworks");
  out.open_array();
  for (const auto& [id, framework] : view.frameworks) {
    if (!framework.executors.empty()) write_agent_framework(out, view, framework);
  }
  out.close_array();
  out.key("completed_frameworks");
  out.open_array();
  for (const auto& [id, framework] : view.frameworks) {
    if (framework.executors.empty()) write_agent_framework(out, view, framework);
  }
  out.close_array();
  out.close_object();
  return text;
}

std::string statistics_page(const AgentView& view) {
  return usage_page(view, [](JsonWriter&, const AgentExecutor&) {});
}

std::string containers_page(const AgentView& view) {
  return usage_page(view, [](JsonWriter& out, const AgentExecutor& executor) {
    const std::string id = container_id(executor.key);
    out.field("container_id", id);
    out.key("status");
    out.open_object();
    out.key("container_id");
    out.open_object();
    out.field("value", id);
    out.close_object();
    out.close_object();
  });
}

std::string files_page(const std::vector<agentlib::SandboxFile>& files) {
  std::string text;
  JsonWriter out(text);
  out.open_array();
  for (const agentlib::SandboxFile& file : files) {
    out.open_object();
    out.field("path", file.path);
    out.field("nlink", file.links);
    out.field("size", file.size);
    out.field("mtime", seconds_of(file.modified));
    out.field("mode", agentlib::mode_text(file.mode));
    out.field("uid", file.user);
    out.field("gid", file.group);
    out.close_object();
  }
  out.close_array();
  return text;
}

}  // namespace cluster::gateway
