#include "master/operator/queries/instance_of_task.hpp"

#include <algorithm>
#include <utility>
#include <vector>

#include "api/model/job_network.hpp"
#include "api/model/project_scope.hpp"
#include "base/task/extra_ports.hpp"
#include "base/task/task_ports.hpp"
#include "base/task/task_settings_fields.hpp"
#include "base/text/lower_case.hpp"
#include "cluster/project_names.hpp"
#include "master/service_rules/instances.hpp"

namespace cluster::operators {
namespace {

constexpr std::size_t ports_max = 100;  // An instance lists no more; a task may hold thousands.

std::vector<wire::InstancePort> ports_of(const Resources& resources,
                                         const NetworkSettings& network) {
  std::vector<wire::InstancePort> ports;
  for (const std::uint64_t port : mapped_ports(resources, network, ports_max)) {
    wire::InstancePort& one = ports.emplace_back();
    one.port = static_cast<std::uint16_t>(port);
    if (ports.size() > network.ports.size()) continue;
    const PortMapping& mapping = network.ports[ports.size() - 1];
    one.name = mapping.name;
    one.protocol = mapping.protocol;
    one.service_port = service_port_of(mapping);
  }
  return ports;
}

std::string dns_scope_of(const NetworkSettings& network) {
  std::string words = network.internal ? "internal" : "external";
  for (const std::string& segment : network.segments) words += " " + segment;
  for (const auto& [name, target] : network.links) words += " " + name + "=" + target;
  return lower_case(words);
}

// Adds what only agents need, to lead connections past the machine's ports.
void add_details(wire::InstanceRow& row, const ClusterState& state, const JobRecord& job,
                 const AgentRecord* agent) {
  const auto changed = changed_network(state, job);
  const NetworkSettings& network = changed ? *changed : job.spec.stages.front().settings.network;
  if (changed) row.dns_scope = dns_scope_of(network);
  if (group_of(job) != row.service) row.group = group_of(job);
  row.network = word_of(network.mode);
  if (is_private_network(network.mode)) {
    for (std::size_t i = 0; i < std::min(row.ports.size(), network.ports.size()); ++i) {
      row.ports[i].own_port =
          network.ports[i].port != 0 ? network.ports[i].port : row.ports[i].port;
    }
  }
  row.routes_unready = network.route_unready;
  // The next version of a blue-green deployment gets no clients yet.
  if (job.spec.service.empty() || row.service == job.spec.service) {
    row.aliases = network.aliases;
    row.publish = published_ports_of(row.service, network);
    row.obeys_firewalls = job.has_safe_defaults && !row.publish.empty();
  }
  row.is_near = network.near;
  if (!network.near || agent == nullptr) return;
  const auto attribute = [&](const char* name) {
    const auto found = agent->attributes.find(name);
    return found == agent->attributes.end() ? std::string() : found->second;
  };
  row.rack = attribute("rack");
  row.zone = attribute("zone");
}

// A numbered instance is found by its host name "web-0", and as "shop-web-1", which is its name in
// Docker Compose. Not so in the default project, where it could take the name of another role's
// job.
void add_instance_aliases(wire::InstanceRow& row, const JobSpec& job, std::uint32_t index) {
  constexpr std::uint32_t named_instances_max = 100;  // Each name takes a virtual IP address.
  const TaskSettings& settings = job.stages.front().settings;
  const std::string project(project_of_name(row.service));
  if (settings.hostname_suffix != HostnameSuffix::index || settings.ordered || project.empty() ||
      row.service != job.service || index >= named_instances_max)
    return;
  row.aliases.push_back(
      {.name = settings.hostname + "-" + std::to_string(index), .headless = true});
  row.aliases.push_back(
      {.name = project + "-" + settings.hostname + "-" + std::to_string(index + 1)});
}

// For the mode `cluster`. With a cluster-wide address, clients connect directly. Without one, they
// use the ports that its agent has mapped (base/task/extra_ports.hpp).
void use_task_network(wire::InstanceRow& row, const TaskRecord& task, const TaskStatus& status,
                      const NetworkSettings& network, const AgentRecord* agent) {
  const std::size_t declared = std::min(row.ports.size(), network.ports.size());
  if (agent != nullptr && is_local_network(agent->network)) {
    row.local_address = task_address_text(task.details->address);
  } else if (task.details->address != 0) {
    row.machine = std::exchange(row.address, task_address_text(task.details->address));
    for (std::size_t i = 0; i < declared; ++i) {
      if (network.ports[i].port != 0) row.ports[i].port = network.ports[i].port;
    }
    return;
  }
  const std::vector<PortMapping> extra = parse_extra_ports(status.data.view());
  row.ports.resize(std::min(row.ports.size(), declared + extra.size()));
  for (std::size_t i = declared; i < row.ports.size(); ++i) {
    row.ports[i].protocol = extra[i - declared].protocol;
    row.ports[i].own_port = row.ports[i].service_port = extra[i - declared].port;
  }
}

}  // namespace

InstanceOfTask instance_of_task(const InstanceSources& sources, const std::string& name,
                                const JobRecord& job, const TaskId& id, bool has_details) {
  InstanceOfTask found;
  const TaskRecord* task = sources.state.find(TaskKey{jobs_framework(), id});
  if (task == nullptr || task->kill_requested) return found;
  const TaskStatus status = sources.status_of(*task);
  const AgentRecord* agent = sources.state.find(task->agent);
  const bool is_unknown = status.state == TaskState::staging && agent != nullptr;
  // Nobody waits for an unreachable agent, but those of its tasks that are not lost go on.
  const bool is_silent = is_unknown && !sources.has_reported(task->agent);
  if (is_unknown && agent->state == AgentRecord::State::registered) {
    found.is_complete = false;
    found.awaits_agent = is_silent;
  }
  if (status.state != TaskState::running && !is_silent) return found;
  const TaskSettings& settings = job.spec.stages.front().settings;
  wire::InstanceRow row{
      .service = name,
      .version = job.spec.version,
      .job = job.spec.id.value(),
      .task = id.value(),
      .agent = task->agent.value(),
      .hostname = agent == nullptr ? "" : agent->hostname,
      .address = agent == nullptr ? "" : sources.address_of(*agent),
      .ports = ports_of(task->resources, settings.network),
      .is_ready = is_silent || services::is_ready(status, settings),
      .index = settings.ordered && task->job ? std::optional(task->job->index) : std::nullopt,
      .allow_from = settings.allow_from};
  if (has_details) add_details(row, sources.state, job, agent);
  if (settings.network.mode == NetworkMode::cluster) {
    use_task_network(row, *task, status, settings.network, agent);
    if (has_details && task->job) add_instance_aliases(row, job.spec, task->job->index);
  }
  found.row = std::move(row);
  return found;
}

wire::InstanceRow row_without_task(const ClusterState& state, const std::string& name,
                                   const JobRecord& job) {
  wire::InstanceRow row{.service = name, .version = job.spec.version, .job = job.spec.id.value()};
  add_details(row, state, job, nullptr);
  return row;
}

}  // namespace cluster::operators
