#include "client/doctor/ingress_findings.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <utility>

#include "api/model/host_ports.hpp"
#include "api/wire/service_messages.hpp"
#include "base/task/extra_ports.hpp"
#include "base/task/task_ports.hpp"
#include "client/jobs/job_finder.hpp"
#include "client/lookups/feature_objects.hpp"
#include "client/lookups/ingress_routes.hpp"
#include "client/lookups/service_reach.hpp"
#include "client/tasks/task_finder.hpp"
#include "cluster/text.hpp"

namespace cluster::calls {
namespace {

// An ingress may have been stopped on purpose, so it matters only if a route depends on it.
bool is_missed(const wire::IngressReport& ingress, const wire::InstanceRows& routes) {
  return std::ranges::any_of(routes.exposed, [&](const wire::ExposedService& route) {
    return have_common_group(route.expose.groups, ingress.groups) &&
           !problem_of_ingresses(route.expose, routes.ingresses).empty();
  });
}

bool has_tcp_route(const wire::InstanceRows& routes, const std::string& port) {
  return std::ranges::any_of(routes.exposed, [&](const wire::ExposedService& route) {
    return std::to_string(route.expose.tcp) == port;
  });
}

std::vector<Finding> findings_of_ingresses(const wire::InstanceRows& routes) {
  std::vector<Finding> findings;
  for (const wire::IngressReport& ingress : routes.ingresses) {
    const std::string name = for_terminal(ingress.name);
    if (!ingress.problem.empty()) {
      const bool may_be_retired = ingress.is_silent && !is_missed(ingress, routes);
      findings.push_back(
          {.severity = may_be_retired ? FindingSeverity::advice : FindingSeverity::broken,
           .what = fmt::format("The ingress {} is down: {}.", name, for_terminal(ingress.problem)),
           .todo = {ingress.is_silent ? "Start it again, unless it was stopped on purpose."
                                      : "Remove the cause on its machine; it keeps trying."}});
      continue;
    }
    for (const auto& [port, why] : ingress.closed_ports) {
      if (!has_tcp_route(routes, port))
        continue;  // It belongs to a team that the caller cannot see.
      findings.push_back({.severity = FindingSeverity::broken,
                          .what = fmt::format("The ingress {} does not open port {}: {}.", name,
                                              for_terminal(port), for_terminal(why)),
                          .todo = {"Free the port, or choose another one in `expose.tcp`. `cluster "
                                   "routes` names the service."}});
    }
  }
  return findings;
}

std::string firewall_rule(std::uint16_t port, const std::string& protocol) {
  return fmt::format("`iptables -A INPUT -p {} --dport {} -j ACCEPT`", protocol, port);
}

// `row` is an instance whose agent other machines reach.
void look_at_old_ports(const JobSpec& job, const wire::InstanceRow& row,
                       std::vector<Finding>& findings) {
  const StageSpec& stage = job.stages.front();
  const NetworkSettings& network = stage.settings.network;
  const bool is_mapped =
      is_private_network(network.mode) &&
      (row.machine.empty() || is_app_with_host_ports(stage.command, stage.settings));
  std::string closing;
  std::string published;
  Finding firewall{.severity = FindingSeverity::advice,
                   .what = fmt::format("From the next version of {} on, a firewall's input chain "
                                       "decides about its open ports.",
                                       job.service)};
  const auto add_rule = [&](const std::string& rule) {
    firewall.todo.push_back("On each machine with a firewall, run " + rule + ".");
  };
  const auto machine_ports = first_ports(stage.resources, UINT16_MAX);
  bool has_chosen_ports = false;
  for (std::size_t i = 0; is_mapped && i < row.ports.size(); ++i) {
    const wire::InstancePort& port = row.ports[i];
    PortMapping mapping{.port = port.service_port, .protocol = port.protocol};
    if (i < network.ports.size()) mapping = network.ports[i];
    if (is_private_port(stage, port.port, mapping)) {
      const std::uint16_t own = mapping.port != 0 ? mapping.port : port.port;
      closing += fmt::format("{}{}", closing.empty() ? "" : ", ", port.port);
      published += fmt::format("{0}\"{1}:{1}{2}\"", published.empty() ? "" : ", ", own,
                               port.protocol == "udp" ? "/udp" : "");
    } else if (std::ranges::count(machine_ports, port.port) > 0) {
      add_rule(firewall_rule(port.port, port.protocol));
    } else {
      has_chosen_ports = network.publish.empty() && stage.settings.allow_from.empty();
    }
  }
  if (has_chosen_ports)
    firewall.todo.emplace_back(
        "On each machine with a firewall, open the agent's ports, by default with `iptables -A "
        "INPUT -p tcp --dport 31000:32000 -j ACCEPT`.");
  for (const PublishedPort& port : published_ports_of(job.service, network)) {
    if (!port.address.starts_with("127.")) add_rule(firewall_rule(port.port, port.protocol));
  }
  if (!firewall.todo.empty()) findings.push_back(std::move(firewall));
  if (closing.empty()) return;
  findings.push_back(
      {.severity = FindingSeverity::advice,
       .what = fmt::format("Service {} is open to all machines at port {} of {}. Its next version "
                           "admits only the machines of agents.",
                           job.service, closing, row.hostname),
       .todo = {fmt::format("If others need it, add `publish = [{}]` to `network` in its job file "
                            "and leave out `mode`, or give the port a `host_port`.",
                            published)}});
}

// The instances of a version run the same program, so one of them stands for all.
Op<void> look_at_old_listeners(Call call, JobSpec job, std::vector<Finding>* findings) {
  const wire::SearchTasks get{.job = job.id, .ended = false};
  const auto tasks = co_await select_tasks(call, get);
  if (!tasks) co_return tasks.error();
  const TaskSettings& settings = job.stages.front().settings;
  const auto task = std::ranges::find_if(tasks->rows, [&](const wire::TaskRow& one) {
    return one.status.state == TaskState::running &&
           (settings.network.mode != NetworkMode::host || !is_loopback(one.agent_endpoint));
  });
  if (task == tasks->rows.end()) co_return Result<void>();
  const auto service = co_await get_service_row(call, job.service);
  if (!service) co_return service.error();
  TaskSettings unchecked = settings;
  unchecked.checks.clear();  // The checks of such a version ask loopback.
  const std::string ports =
      served_ports_of(unchecked, task->resources, ingress_routes(service->record));
  if (ports.empty()) co_return Result<void>();
  // This needs the permission `exec`, and an agent that does not answer has a finding of its own.
  const auto answer = co_await inspect_listeners(call, *task, ports);
  if (!answer) co_return Result<void>();
  for (const PortMapping& local : parse_extra_ports(*answer)) {
    findings->push_back(
        {.severity = FindingSeverity::soon,
         .what = fmt::format("Service {} answers only on loopback at port {} of task {}, where its "
                             "clients do not reach it.",
                             job.service, local.port, task->key.task.value()),
         .todo = {
             "Let it listen on all addresses; otherwise its next version will not become ready."}});
  }
  co_return Result<void>();
}

}  // namespace

Op<std::vector<Finding>> check_ports_of_old_services(Call call) {
  std::vector<Finding> findings;
  const auto jobs = co_await open_jobs(call);
  if (!jobs) co_return jobs.error();
  for (const JobRecord& abridged : jobs->jobs) {
    const std::string& name = abridged.spec.service;
    if (abridged.has_safe_defaults || name.empty() || !call.shows(name)) continue;
    const wire::GetInstances list{.service = name};
    const auto instances = co_await call.ask<wire::InstanceRows>(list);
    if (!instances && instances.error().code == Errc::not_found) continue;
    if (!instances) co_return instances.error();
    const auto row =
        std::ranges::find(instances->rows, abridged.spec.id.value(), &wire::InstanceRow::job);
    if (row == instances->rows.end()) continue;
    const wire::GetJob get{.job = abridged.spec.id};
    const auto whole = co_await call.ask<wire::JobAnswer>(get);
    if (!whole) co_return whole.error();
    const Endpoint machine{row->machine.empty() ? row->address : row->machine, 0};
    if (!is_loopback(machine)) look_at_old_ports(whole->job.spec, *row, findings);
    const auto looked = co_await look_at_old_listeners(call, whole->job.spec, &findings);
    if (!looked) co_return looked.error();
  }
  co_return findings;
}

Op<std::vector<Finding>> check_ingresses(Call call) {
  const wire::GetInstances request{.exposed = true, .routes = true};
  const auto routes = co_await call.ask<wire::InstanceRows>(request);
  if (!routes) co_return routes.error();
  co_return findings_of_ingresses(*routes);
}

}  // namespace cluster::calls
