#include "client/history/usage_history.hpp"

#include <algorithm>
#include <map>
#include <utility>

#include "client/agents/agent_finder.hpp"
#include "client/history/history_agents.hpp"
#include "client/jobs/job_finder.hpp"
#include "client/start.hpp"
#include "cluster/project_names.hpp"

namespace cluster::calls {
namespace {

constexpr int usage_points_default = 360;

Result<wire::GetUsageHistory> usage_request_of(const UsageHistoryOptions& options, WallTime now) {
  const WallTime until =
      options.until == WallTime() ? now : std::clamp(options.until, WallTime(), now);
  WallTime since = options.since == WallTime() ? until - std::chrono::hours(1) : options.since;
  if (since > until)
    return Error{Errc::invalid_argument, "`since` must be in the past, and before `until`"};
  if (options.step < Duration() || options.step > wire::usage_coarse_age)
    return Error{Errc::invalid_argument, "`step` must be between 10s and 7d"};
  since = std::max(since, now - wire::usage_coarse_age);
  Duration step = options.step;
  if (step == Duration())
    step = std::chrono::floor<std::chrono::seconds>((until - since) / usage_points_default);
  const Duration unit =
      since >= now - wire::usage_fine_age ? wire::usage_fine_step : wire::usage_coarse_step;
  return wire::GetUsageHistory{.since = since,
                               .until = until,
                               .step = std::max(unit, (step + unit - Duration(1)) / unit * unit)};
}

std::vector<UsagePoint> points_of_all_agents(const AgentPoll& poll) {
  std::map<WallTime, UsagePoint> steps;
  for (const AgentPoll::Entry& entry : poll.entries) {
    for (const wire::UsageHistoryRow& row : entry.response.get<wire::UsageHistoryRows>().rows) {
      const UsagePoint& one = row.point;
      UsagePoint& sum = steps[one.at];
      sum.at = one.at;
      sum.tasks += one.tasks;
      sum.cpus += one.cpus;
      sum.cpus_reserved += one.cpus_reserved;
      sum.memory_bytes += one.memory_bytes;
      sum.memory_reserved_bytes += one.memory_reserved_bytes;
      sum.task_cpus_peak = std::max(sum.task_cpus_peak, one.task_cpus_peak);
      sum.task_memory_peak_bytes = std::max(sum.task_memory_peak_bytes, one.task_memory_peak_bytes);
    }
  }
  std::vector<UsagePoint> points;
  points.reserve(steps.size());
  for (const auto& [at, point] : steps) points.push_back(point);
  return points;
}

Op<UsageHistory> usage_history_call(Call call, UsageHistoryOptions options) {
  auto request = usage_request_of(options, call.host().wall_now());
  if (!request) co_return request.error();
  request->jobs.job = options.job;
  request->jobs.project = call.project();
  std::optional<Error> unknown;  // Agents may still have the history of a removed service.
  if (!options.job.empty()) {
    const auto jobs = co_await find_jobs(call, options.job);
    if (!jobs && jobs.error().code != Errc::not_found) co_return jobs.error();
    if (!jobs) unknown = jobs.error();
    const auto is_version_or_run = [&](const JobRecord& job) {
      return job.spec.id.value().starts_with(options.job + ".");
    };
    if (jobs && std::ranges::none_of(*jobs, is_version_or_run))
      request->jobs.job = jobs->back().spec.id.value();
  }
  auto agents = co_await call.ask<wire::AgentRows>(wire::GetAgents());
  if (!agents) co_return agents.error();
  if (!options.agent.empty()) {
    const auto one = find_agent(*agents, options.agent);
    if (!one) co_return one.error();
    agents->rows.assign(1, *one);
  }
  auto poll = co_await poll_usage_history(call, *agents, *request);
  if (!poll) co_return poll.error();
  UsageHistory history{.step = request->step,
                       .points = points_of_all_agents(*poll),
                       .skipped = std::move(poll->skipped)};
  if (unknown && history.points.empty()) co_return *unknown;
  co_return history;
}

}  // namespace

Op<AgentPoll> poll_usage_history(Call call, wire::AgentRows agents, wire::GetUsageHistory request) {
  AgentPoll poll;
  std::vector<std::pair<const AgentRecord*, Response<wire::UsageHistoryRows>>> asked;
  for (const wire::AgentRow& row : agents.rows) {
    const AgentRecord& agent = row.record;
    if (agent.state == AgentRecord::State::gone && agents.rows.size() > 1) continue;
    if (std::string why = why_without_history(row); !why.empty()) {
      poll.skipped.push_back({agent.id.value(), agent.hostname, std::move(why)});
    } else {
      asked.emplace_back(&agent, call.ask_agent<wire::UsageHistoryRows>({agent.id, agent.endpoint},
                                                                        request, history_timeout));
    }
  }
  for (auto& one : asked) {
    const AgentRecord& agent = *one.first;
    Response<wire::UsageHistoryRows> pending = std::move(one.second);
    auto rows = co_await pending;
    if (rows) {
      poll.entries.push_back({agent, *std::move(rows)});
    } else {
      poll.skipped.push_back({agent.id.value(), agent.hostname, rows.error().message()});
    }
  }
  if (auto ended = call.ended()) co_return *std::move(ended);
  co_return poll;
}

}  // namespace cluster::calls

namespace cluster {

Op<UsageHistory> Client::MonitoringApi::usage_history(UsageHistoryOptions options) const {
  options.job = qualified_name(client_.project_, options.job);
  return calls::start(client_, calls::usage_history_call, std::move(options));
}

}  // namespace cluster
