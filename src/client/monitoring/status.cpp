// `Client::status`: summarizes the whole cluster.
#include <utility>

#include "api/model/task_counts.hpp"
#include "api/wire/search_messages.hpp"
#include "client/jobs/job_finder.hpp"
#include "client/masters/reports.hpp"
#include "client/start.hpp"
#include "client/tasks/task_finder.hpp"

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

// Counts here if the masters are too old for the request.
Op<wire::SummaryAnswer> read_summary(Call call) {
  const wire::GetSummary request{call.project()};
  const auto is_known = co_await masters_know(call, request);
  if (!is_known) co_return is_known.error();
  if (*is_known) co_return co_await call.ask<wire::SummaryAnswer>(request);
  const auto agents = co_await call.ask<wire::AgentRows>(wire::GetAgents());
  if (!agents) co_return agents.error();
  const wire::SearchTasks list{.limit = all_ended_tasks, .project = call.project()};
  const auto tasks = co_await select_tasks(call, list);
  if (!tasks) co_return tasks.error();
  const auto jobs = co_await jobs_in_scope(call);
  if (!jobs) co_return jobs.error();
  wire::SummaryAnswer summary;
  for (const wire::AgentRow& row : agents->rows) wire::add_to_summary(summary, row);
  for (const wire::TaskRow& row : tasks->rows) {
    if (!row.agent.empty()) ++summary.tasks[std::string(to_string(row.status.state))];
  }
  for (const JobRecord& job : jobs->jobs) {
    ++summary.jobs[std::string(state_text(job))];
    const std::uint64_t waiting = job.state == JobState::active ? count_tasks(job).waiting : 0;
    if (waiting > 0) summary.tasks["waiting"] += waiting;
  }
  co_return summary;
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
  auto counts = co_await read_summary(call);
  if (!counts) co_return counts.error();
  summary->agents = std::move(counts->agents);
  summary->total = std::move(counts->total);
  summary->used = std::move(counts->used);
  summary->tasks = std::move(counts->tasks);
  summary->jobs = std::move(counts->jobs);
  summary->utilization = std::move(counts->utilization);
  co_return summary;
}

}  // namespace
}  // namespace cluster::calls

namespace cluster {

Op<ClusterStatus> Client::status(ClusterStatusOptions query) const {
  return calls::start(*this, calls::summarize_cluster, query);
}

}  // namespace cluster
