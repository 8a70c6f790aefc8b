// Reports where clients outside the cluster reach the services of an application.
#include <fmt/format.h>

#include <set>
#include <utility>
#include <vector>

#include "api/wire/service_messages.hpp"
#include "base/task/task_ports.hpp"
#include "client/applications/application_run.hpp"
#include "client/lookups/ingress_routes.hpp"

namespace cluster::calls {
namespace {

// Guesses the protocol from well-known ports.
std::string published_url(const std::string& machine, const PublishedPort& port) {
  const std::set<int> not_http{21,   22,   25,   53,   143,  389,  465,  587,   993,
                               1433, 1883, 3306, 5432, 5672, 6379, 9092, 11211, 27017};
  std::string scheme = port.target % 1000 == 443 ? "https" : "http";
  if (port.protocol != "tcp" || not_http.contains(port.target)) scheme = port.protocol;
  return fmt::format("{}://{}:{}", scheme, port.address.empty() ? machine : port.address,
                     port.port);
}

}  // namespace

Result<void> warn_of_dropped_routes(ApplicationRun& run) {
  for (const ApplicationJob& job : run.spec.jobs) {
    const auto found =
        run.call.ask<wire::ServiceRows>(wire::GetServices{.name = run.key(job.spec.name)}).get();
    if (auto ended = run.call.ended()) return *std::move(ended);
    if (!found || found->rows.empty()) continue;  // The rollout compares them again.
    for (const std::string& warning :
         dropped_route_warnings(found->rows.front().record, job.spec.service_settings))
      run.warn(job.spec.name, warning);
  }
  return {};
}

void report_urls(const ApplicationRun& run, const JobSpec& spec, const std::string& job) {
  const auto show = [&](std::string url) {
    run.report({.kind = ApplicationEventKind::url, .name = spec.name, .text = std::move(url)});
  };
  const auto ports = published_ports_of(run.key(spec.name), spec.stages.front().settings.network);
  const auto tasks =
      ports.empty() ? std::vector<TaskInfo>() : run.client.task_api().list({.job = job}).get();
  for (const TaskInfo& task : tasks ? *tasks : std::vector<TaskInfo>()) {
    if (task.state != TaskState::running || !task.agent_endpoint) continue;
    for (const PublishedPort& port : ports) show(published_url(task.agent_endpoint->host, port));
    break;
  }
  if (!spec.service_settings.expose) return;
  const auto routes = run.client.network_api().list_routes({.service = spec.name}).get();
  if (!routes) return;
  for (const IngressRouteInfo& route : *routes) {
    if (!route.host.empty()) {
      show("http://" + route.host + route.path);
    } else {
      run.report({.name = spec.name,
                  .text = "the ingress serves it at " +
                          (route.tcp == 0 ? route.path : fmt::format("port {}", route.tcp))});
    }
  }
}

}  // namespace cluster::calls
