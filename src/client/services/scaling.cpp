// The calls about the autoscaling of services and of the cluster.
#include <algorithm>
#include <utility>

#include "api/lists/demand.hpp"
#include "api/rules/scaling_core.hpp"
#include "api/wire/member_messages.hpp"
#include "api/wire/monitor_messages.hpp"
#include "base/metrics/prometheus.hpp"
#include "base/reasons/sentences.hpp"
#include "client/jobs/job_finder.hpp"
#include "client/lookups/feature_objects.hpp"
#include "client/services/scaling_history.hpp"
#include "client/start.hpp"
#include "client/tasks/task_finder.hpp"
#include "cluster/text.hpp"

namespace cluster::calls {
namespace {

// Returns the rules that apply to a service now.
const ScalingSettings& scaling_of(const ServiceRecord& service) {
  static const ScalingSettings none;
  const bool is_active = service.deployment && !has_ended(service.deployment->state);
  const ServiceVersion* version =
      find_version(service, is_active ? service.deployment->to : service.current);
  return version == nullptr ? none : version->settings.scaling;
}

// The leader's metrics have the latest value of each rule.
ScalingInfo scaling_info(const ServiceRecord& service, const Metrics& metrics) {
  const ScalingSettings& scaling = scaling_of(service);
  ScalingInfo info{.service = service.name,
                   .instances = service.instances,
                   .instances_min = scaling.instances_min,
                   .instances_max = scaling.instances_max,
                   .decisions = service.decisions};
  for (ScalingDecision& one : info.decisions) one.cause = reasons::cause_of_scaling(one);
  const std::string page = to_prometheus(metrics);
  for (const ScalingRule& rule : scaling.rules) {
    ScalingRuleInfo one{
        .name = services::name_of(rule), .metric = rule.metric, .target = rule.target};
    const auto latest = [&](const char* metric) {
      return sum_of_metric(
          page, {.name = metric, .labels = {{"service", service.name}, {"rule", one.name}}});
    };
    if (const auto value = latest("cluster_service_scaling_value")) one.value = *value;
    if (rule.metric == ScalingMetric::schedule) {
      one.instances = rule.instances;
    } else if (const auto wanted = latest("cluster_service_scaling_instances")) {
      one.instances = static_cast<std::uint32_t>(std::clamp<double>(*wanted, 0, UINT32_MAX));
    }
    info.rules.push_back(std::move(one));
  }
  return info;
}

Op<ScalingInfo> get_scaling(Call call, std::string name) {
  const auto row = co_await get_service_row(call, name);
  if (!row) co_return row.error();
  // A caller who may not read the metrics still sees the decisions.
  const wire::GetMetrics get{};
  const auto metrics = co_await call.ask<wire::MetricsAnswer>(get);
  if (auto ended = call.ended()) co_return *ended;
  co_return scaling_info(row->record, metrics ? metrics->metrics : Metrics());
}

Op<Demand> get_demand(Call call) {
  const wire::GetAgents agents_request{};
  const auto agents = co_await call.ask<wire::AgentRows>(agents_request);
  if (!agents) co_return agents.error();
  const wire::SearchTasks tasks_request{.limit = all_ended_tasks, .running = false};
  const auto tasks = co_await select_tasks(call, tasks_request);
  if (!tasks) co_return tasks.error();
  const auto open = co_await open_jobs(call);
  if (!open) co_return open.error();
  std::vector<const JobRecord*> jobs;
  jobs.reserve(open->jobs.size());
  for (const JobRecord& job : open->jobs) jobs.push_back(&job);
  std::vector<wire::TaskRow> waiting;
  operators::LatestEnds ends;
  for (const wire::TaskRow& task : tasks->rows) {
    if (is_terminal(task.status.state)) {
      ends.add(task.agent, task.status.at);
    } else if (task.agent.empty()) {
      waiting.push_back(task);
    }
  }
  co_return operators::demand_of(*agents, waiting, ends, call.host().wall_now(), jobs);
}

}  // namespace

}  // namespace cluster::calls

namespace cluster {

Op<ScalingInfo> Client::ServiceApi::scaling(std::string name) const {
  name = qualified_name(client_.project_, name);
  return calls::start(client_, calls::get_scaling, std::move(name));
}

Op<Demand> Client::MonitoringApi::demand() const {
  return calls::start(client_, calls::get_demand);
}

Result<ScalingReplay> replay_scaling(const JobSpec& spec, std::string_view history) {
  const ScalingSettings& scaling = spec.service_settings.scaling;
  if (scaling.rules.empty())
    return Error{Errc::invalid_argument, "the spec has no scaling rules to test"};
  if (auto checked = spec.normalized(); !checked) return std::move(checked).error();
  const auto text = decode_text(std::string(history));
  if (!text) return text.error();
  const auto values = calls::parse_scaling_history(*text, scaling);
  if (!values) return values.error();
  services::ReplayReport report = services::replay(
      scaling, values->front().instances.value_or(spec.stages.front().instances), *values);
  ScalingReplay replay{.decisions = std::move(report.decisions),
                       .instances_min = report.least,
                       .instances_max = report.most,
                       .instances_average = report.average};
  for (std::size_t i = 0; i < scaling.rules.size(); ++i) {
    if (report.overloaded[i] == Duration::zero()) continue;
    replay.overloads.push_back({services::name_of(scaling.rules[i]), report.overloaded[i]});
  }
  return replay;
}

}  // namespace cluster
