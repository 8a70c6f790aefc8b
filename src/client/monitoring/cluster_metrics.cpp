// `MonitoringApi::metrics`: collects the metrics of all masters and agents.
#include <algorithm>
#include <map>
#include <utility>

#include "api/wire/resource_messages.hpp"
#include "base/metrics/metrics.hpp"
#include "client/masters/reports.hpp"
#include "client/start.hpp"

namespace cluster::calls {
namespace {

struct PendingMetrics {
  std::string process;
  Response<wire::MetricsAnswer> response;
};

Op<ClusterMetrics> collect_metrics(Call call) {
  const Duration timeout = std::min(call.timeout(), report_timeout);
  const auto masters = co_await ask_all_members(call, timeout);
  if (!masters) co_return masters.error();
  ClusterMetrics result;
  std::vector<PendingMetrics> pending;
  for (const MasterReport& master : *masters) {
    if (master.info.is_up) {
      pending.push_back(
          {"master-" + std::to_string(master.info.id.value()),
           call.ask_at<wire::MetricsAnswer>(master.address, wire::GetMetrics(), timeout)});
    } else {
      result.warnings.push_back(to_string(master.address) +
                                " is left out: " + master.error.message());
    }
  }
  if (leader_of(*masters) != nullptr) {
    const auto agents = co_await call.ask<wire::AgentRows>(wire::GetAgents());
    if (!agents) co_return agents.error();
    for (const wire::AgentRow& row : agents->rows) {
      if (row.record.state == AgentRecord::State::gone) continue;
      if (!row.connected) {
        result.warnings.push_back("agent-" + row.record.id.value() +
                                  " is left out: it is not connected");
        continue;
      }
      const admin::AgentTarget agent{.id = row.record.id, .endpoint = row.record.endpoint};
      pending.push_back({"agent-" + agent.id.value(),
                         call.ask_agent<wire::MetricsAnswer>(agent, wire::GetMetrics(), timeout)});
    }
  } else {
    result.warnings.emplace_back(
        "agents are left out: only a leader knows them, and there is none");
  }
  for (PendingMetrics& one : pending) {
    auto answer = co_await one.response;
    if (answer) {
      result.processes.push_back({std::move(one.process), std::move(answer->metrics)});
    } else {
      result.warnings.push_back(one.process + " is left out: " + answer.error().message());
    }
  }
  if (auto ended = call.ended()) co_return *ended;
  co_return result;
}

// The metric's name may already have labels.
std::string with_process(std::string name, const std::string& process) {
  std::string label = "process=\"" + process + "\"}";
  if (!name.ends_with('}')) return name + "{" + label;
  name.back() = ',';
  return name + label;
}

}  // namespace
}  // namespace cluster::calls

namespace cluster {

Op<ClusterMetrics> Client::MonitoringApi::metrics() const {
  return calls::start(client_, calls::collect_metrics);
}

Metrics merge_metrics(const std::vector<ProcessMetrics>& processes) {
  std::map<std::string, Metrics> families;
  std::vector<std::string> order;
  for (const ProcessMetrics& one : processes) {
    for (Metric metric : one.metrics) {
      std::string family(family_of(metric));
      Metrics& members = families[family];
      if (members.empty()) order.push_back(family);
      metric.name = calls::with_process(std::move(metric.name), one.process);
      members.push_back(std::move(metric));
    }
  }
  Metrics merged;
  for (const std::string& family : order) {
    for (Metric& metric : families[family]) merged.push_back(std::move(metric));
  }
  return merged;
}

}  // namespace cluster
