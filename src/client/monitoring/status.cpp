// `Client::status`: summarizes the whole cluster.
#include <utility>

#include "api/wire/resource_messages.hpp"
#include "api/wire/task_messages.hpp"
#include "base/task/framework_names.hpp"
#include "client/masters/reports.hpp"
#include "client/start.hpp"

namespace cluster::calls {
namespace {

constexpr Duration status_response_timeout = std::chrono::seconds(2);
constexpr Duration leader_poll_interval = std::chrono::milliseconds(20);

// Returns the part of the status that concerns the masters.
Result<ClusterStatus> status_of_masters(const Result<MasterReports>& reports) {
  if (!reports) return reports.error();
  ClusterStatus status{.masters = static_cast<std::uint32_t>(reports->size())};
  for (const MasterReport& report : *reports) status.masters_up += report.info.is_up ? 1 : 0;
  if (const MasterReport* leader = leader_of(*reports)) {
    status.leader = leader->info;
    return status;
  }
  std::string problem = no_leader_text(status.masters_up, status.masters);
  if (status.masters_up == 0) problem += " (" + reports->front().info.problem + ")";
  const bool can_elect = is_majority(status.masters_up, status.masters);
  return Error{can_elect ? Errc::no_leader : Errc::unreachable, std::move(problem)};
}

Op<ClusterStatus> summarize_cluster(Call call, ClusterStatusOptions query) {
  const Time began = call.host().now();
  Result<ClusterStatus> summary = ClusterStatus();
  while (true) {
    const auto reports = co_await ask_all_members(call, status_response_timeout);
    summary = status_of_masters(reports);
    if (summary) break;
    if (call.host().now() - began >= query.leader_timeout.value_or(call.timeout()))
      co_return summary;
    const auto slept = co_await call.sleep(leader_poll_interval);
    if (!slept) co_return slept.error();
  }
  const auto agents = co_await call.ask<wire::AgentRows>(wire::GetAgents());
  if (!agents) co_return agents.error();
  const wire::GetTasks all_tasks{.limit = 100'000};
  const auto tasks = co_await call.ask<wire::TaskRows>(all_tasks);
  if (!tasks) co_return tasks.error();
  const auto jobs = co_await call.ask<wire::JobRows>(wire::GetJobs());
  if (!jobs) co_return jobs.error();
  for (const auto& row : agents->rows) {
    if (row.record.state == AgentRecord::State::gone) continue;
    const bool is_lost = row.record.state == AgentRecord::State::unreachable;
    ++summary->agents[is_lost ? "unreachable" : row.connected ? "registered" : "disconnected"];
    if (is_lost) continue;
    summary->total += row.record.total;
    summary->used += row.used;
    summary->utilization.measured += row.utilization.measured;
    summary->utilization.reclaimable += row.utilization.reclaimable;
    summary->utilization.reclaimed += row.utilization.reclaimed;
  }
  for (const auto& row : tasks->rows) {
    if (!call.shows(name_in_framework(row.key.framework.value(), row.key.task.value()))) continue;
    bool waits = row.agent.empty() && !is_terminal(row.status.state);
    ++summary->tasks[waits ? "waiting" : std::string(to_string(row.status.state))];
  }
  for (const auto& job : jobs->jobs) {
    if (call.shows(job.spec.id.value())) ++summary->jobs[std::string(state_text(job))];
  }
  co_return summary;
}

}  // namespace
}  // namespace cluster::calls

namespace cluster {

Op<ClusterStatus> Client::status(ClusterStatusOptions query) const {
  return calls::start(*this, calls::summarize_cluster, query);
}

}  // namespace cluster
