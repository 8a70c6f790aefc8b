// `MonitoringApi::status`: summarizes the whole cluster.
#include <utility>

#include "api/wire/search_messages.hpp"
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
  for (const MasterReport& report : *reports) {
    if (report.info.disk_problem.empty()) continue;
    status.disk_problems.push_back("master " + std::to_string(report.info.id.value()) + ": " +
                                   report.info.disk_problem);
  }
  if (const MasterReport* leader = leader_of(*reports)) {
    status.leader = leader->info;
    return status;
  }
  if (const MasterReport* leader = unreached_leader(*reports)) {
    return Error{Errc::unreachable,
                 "this client cannot reach the leader at " + to_string(leader->info.endpoint) +
                     ", not even through its followers (" + leader->info.problem + ")"};
  }
  std::string problem = no_leader_text(status.masters_up, status.masters);
  if (status.masters_up == 0) problem += " (" + reports->front().info.problem + ")";
  for (const std::string& one : status.disk_problems) problem += "; " + one;
  const bool can_elect = is_majority(status.masters_up, status.masters);
  return Error{can_elect ? Errc::no_leader : Errc::unreachable, std::move(problem)};
}

Op<ClusterStatus> summarize_cluster(Call call, ClusterStatusOptions query) {
  const Time began = call.host().now();
  Result<ClusterStatus> summary = ClusterStatus();
  while (true) {
    const auto reports = co_await ask_until_leader_is_certain(call, status_response_timeout);
    summary = status_of_masters(reports);
    if (summary) break;
    if (call.host().now() - began >= query.leader_timeout.value_or(call.timeout()))
      co_return summary;
    const auto slept = co_await call.sleep(leader_poll_interval);
    if (!slept) co_return slept.error();
  }
  const wire::GetSummary request{call.project()};
  auto counts = co_await call.ask<wire::SummaryAnswer>(request);
  if (!counts) co_return counts.error();
  summary->agents = std::move(counts->agents);
  summary->total = std::move(counts->total);
  summary->used = std::move(counts->used);
  summary->tasks = std::move(counts->tasks);
  summary->jobs = std::move(counts->jobs);
  for (std::string& one : counts->disk_problems) summary->disk_problems.push_back(std::move(one));
  summary->utilization = std::move(counts->utilization);
  co_return summary;
}

}  // namespace
}  // namespace cluster::calls

namespace cluster {

Op<ClusterStatus> Client::MonitoringApi::status(ClusterStatusOptions query) const {
  return calls::start(client_, calls::summarize_cluster, query);
}

}  // namespace cluster
