#include "client/tasks/stranded_tasks.hpp"

#include <fmt/format.h>

#include <map>
#include <utility>

#include "api/model/task_ends.hpp"
#include "client/tasks/task_finder.hpp"
#include "cluster/project_names.hpp"

namespace cluster::calls {

Result<std::vector<TaskInfo>> find_stranded_tasks(const Client& client, TaskListOptions options) {
  const auto agents = client.agent_api().list().get();
  if (!agents) return agents.error();
  std::map<std::string, const AgentInfo*> absent;
  for (const AgentInfo& agent : *agents) {
    if (!agent.is_connected && agent.state != AgentPresence::gone)
      absent[agent.id.value()] = &agent;
  }
  if (absent.empty()) return std::vector<TaskInfo>();
  options.ended_max.reset();
  options.allow_missing = true;
  options.stranded_only = false;
  auto tasks = client.task_api().list(std::move(options)).get();
  if (!tasks) return tasks;
  std::erase_if(*tasks, [&](const TaskInfo& task) {
    if (!absent.contains(task.agent)) return true;
    const AgentInfo& agent = *absent.at(task.agent);
    // After a failover, all agents are disconnected for a moment.
    if (!is_terminal(task.state)) return agent.state != AgentPresence::unreachable;
    // The agent has stopped the tasks of an earlier absence when it returned.
    return task.reason != reason_agent_lost || task.updated_at < agent.since;
  });
  return tasks;
}

std::string plain_service_of_task(const TaskInfo& task) {
  const std::string_view job = unqualified_name(task.job);
  return std::string(job.substr(0, job.rfind('.')));
}

std::string stranded_task_text(const TaskInfo& task) {
  return fmt::format(
      "task {0} may still run and write to its mounts, because agent {1} ({2}) is unreachable; "
      "bring that agent back, or use `cluster replace-machine {1}` if its machine is destroyed",
      task.id, task.agent, task.hostname);
}

}  // namespace cluster::calls
