#include "master/operator/queries/instance_rows.hpp"

#include <algorithm>
#include <map>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "api/model/job_network.hpp"
#include "api/model/project_scope.hpp"
#include "api/rules/row_digests.hpp"
#include "base/bytes/row_hash.hpp"
#include "base/task/extra_ports.hpp"
#include "base/task/task_ports.hpp"
#include "base/task/task_settings_fields.hpp"
#include "base/text/hex.hpp"
#include "base/text/lower_case.hpp"
#include "master/operator/queries/client_machines.hpp"
#include "master/operator/queries/failed_orders.hpp"
#include "master/service_rules/changes.hpp"
#include "master/service_rules/instances.hpp"
#include "master/service_rules/record.hpp"
#include "master/service_rules/route_claims.hpp"
#include "master/state/access_objects.hpp"
#include "master/state/project_gate.hpp"

namespace cluster::operators {
namespace {

constexpr std::string_view next_suffix = "-next";
constexpr std::size_t ports_max = 100;  // An instance lists no more; a task may hold thousands.

bool has_wanted_instances(const JobRecord& job) {
  return std::ranges::any_of(job.tasks.front(),
                             [](const JobTask& task) { return is_wanted(task); });
}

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

// Marks the port with this name; empty: the first.
void expose_port(std::vector<wire::InstancePort>& ports, const std::string& name) {
  const auto found = std::ranges::find_if(ports, [&](const wire::InstancePort& port) {
    return port.protocol == "tcp" && (name.empty() || port.name == name);
  });
  if (found != ports.end()) found->is_exposed = true;
}

// Returns the name that the port of a serving route has in this version, which may rename it.
std::string port_in_version(const ServiceRecord& service, std::uint32_t number, std::size_t index) {
  const std::vector<ExposeSettings> serving = ingress_routes(service);
  const ExposeSettings& route = serving[index];
  const ServiceVersion* version = find_version(service, number);
  if (version == nullptr) return route.port;
  const std::vector<ExposeSettings> own = ingress_routes(version->settings);
  if (own.size() == 1 && serving.size() == 1) return own.front().port;
  const auto same = std::ranges::find_if(own, [&](const ExposeSettings& other) {
    return other.hosts == route.hosts && other.tcp == route.tcp && routes_meet(other, route);
  });
  return same == own.end() ? route.port : same->port;
}

// An ingress that does not ask for `routes` serves only the first, and ignores newer settings. It
// must not publish what these protect.
bool suits_older_ingress(std::vector<ExposeSettings> routes) {
  for (std::size_t i = 0; i < routes.size(); ++i) {
    routes[i].share_with.clear();
    if (!is_basic_route(routes[i]) || (i > 0 && !routes[i].auth.empty())) return false;
  }
  return !routes.empty();
}

registry::Digest digest_of(const wire::InstanceRows& instances) {
  registry::RowHash hash(registry::RowKind::task);
  for (const wire::ExposedService& one : instances.exposed) hash.add(wire::to_json(one));
  for (const wire::InstanceRow& row : instances.rows) {
    hash.add(row.service).add(std::uint64_t{row.version}).add(row.job).add(row.task);
    hash.add(row.agent).add(row.hostname).add(row.address).add(row.is_ready);
    if (!row.machine.empty()) hash.add(row.machine);
    if (!row.local_address.empty()) hash.add(row.local_address);
    if (row.index) hash.add(std::uint64_t{*row.index});
    if (!row.network.empty()) {
      hash.add(row.group).add(row.network).add(row.is_near).add(row.rack).add(row.zone);
    }
    if (!row.dns_scope.empty()) hash.add(row.dns_scope);
    if (!row.aliases.empty() || !row.publish.empty()) hash.add(registry::hash_of_fields(row));
    for (const std::string& name : row.allow_from) hash.add(name);
    for (const std::string& machine : row.client_machines) hash.add(true).add(machine);
    for (const wire::InstancePort& port : row.ports) {
      hash.add(port.name).add(std::uint64_t{port.port}).add(port.protocol);
      hash.add(std::uint64_t{port.service_port});
      if (port.is_exposed) hash.add(true);
      if (port.own_port != 0) hash.add(std::uint64_t{port.own_port});
    }
  }
  return hash.finish();
}

IndexTerms discovery_group_terms(const JobRecord& job) {
  if (is_terminal(job.state)) return {};
  bool may_run = is_discoverable(job.spec) || std::ranges::any_of(job.spec.stages, is_array);
  for (std::size_t stage = 0; stage < job.tasks.size() && !may_run; ++stage) {
    job.tasks[stage].for_each_run([&](std::size_t, std::size_t, const JobTask& task) {
      may_run = may_run || task.state == JobTask::State::launched;
    });
  }
  return may_run ? IndexTerms{group_of(job)} : IndexTerms();
}
constexpr TableIndex<JobRecord> jobs_by_discovery_group{"jobs by discovery group",
                                                        discovery_group_terms};

class Lister {
 public:
  Lister(const InstanceSources& sources, const wire::GetInstances& request,
         const registry::CallerRights& rights, ClientMachines& clients)
      : sources_(sources),
        clients_(clients),
        state_(sources.state),
        wanted_(request.service),
        addressed_(request.addressed),
        exposed_only_(request.exposed),
        all_routes_(request.routes),
        has_details_(request.changes),
        rights_(rights) {}

  InstanceList list() {
    if (exposed_only_) {
      add_routes();
    } else {
      take_wanted();
      add_services();
    }
    list_.digest = digest_of(list_.rows);
    list_.rows.cursor = cursor_of(list_.digest);
    if (has_details_) list_.rows.cluster = std::to_string(state_.cluster().value());
    return std::move(list_);
  }
  InstanceList list(const std::vector<const JobRecord*>& jobs) {
    std::size_t launched = 0;
    for (const JobRecord* job : jobs) launched += state_.launched_tasks(job->spec.id);
    list_.rows.rows.reserve(launched);
    for (const JobRecord* job : jobs) take(*job);
    add_services();
    if (!list_.rows.rows.empty()) list_.digest = digest_of(list_.rows);
    return std::move(list_);
  }

 private:
  void take_wanted() {
    if (wanted_.empty()) {
      for (const auto& [id, job] : state_.jobs()) take(job);
      return;
    }
    std::map<JobId, const JobRecord*> jobs;
    std::string_view plain = wanted_;
    if (plain.ends_with(next_suffix)) plain.remove_suffix(next_suffix.size());
    for (const std::string_view group : {plain, std::string_view(wanted_)}) {
      for (const JobRecord* job : jobs_of_group(state_, group)) jobs[job->spec.id] = job;
    }
    const JobRecord* named = state_.find(JobId(wanted_));
    if (named != nullptr) jobs[named->spec.id] = named;
    for (const auto& [id, job] : jobs) take(*job);
  }
  void take(const JobRecord& job) {
    if (job.state != JobState::active) return;
    if (!is_discoverable(job.spec) && !changed_network(state_, job)) return;
    // A project that has left frees its published ports, for a target on the same machine.
    if (registry::is_fenced(state_.tables(), job.spec.id.value()) &&
        std::ranges::none_of(job.tasks.front(), is_wanted))
      return;
    const std::string& service = job.spec.service;
    if (service.empty()) {
      if (!exposed_only_) add(name_of(job), job);
    } else if (wanted_.empty() || wanted_.starts_with(service)) {
      services_[service].push_back(&job);
    }
  }
  void add_services() {
    for (const auto& [service, versions] : services_) add_service(std::string(service), versions);
  }

  std::string name_of(const JobRecord& job) const {
    const std::string& id = job.spec.id.value();
    const std::string& name = job.spec.name;
    const bool is_own = id == name || (!name.empty() && id.starts_with(name + "-"));
    return is_own && !state_.documents().contains(document_of_service(name)) ? name : id;
  }

  void add_routes() {
    const std::vector<services::RoutedService> all = services::routed_services(state_);
    const LostClaims lost = find_lost_claims(services::route_claims(all));
    for (const auto& [service, owner] : all) {
      list_.routed.push_back(service.name);
      if (!wanted_.empty() && wanted_ != service.name) continue;
      for (const JobRecord* job : jobs_of_group(state_, service.name)) take(*job);
      if (!rights_.allows(Right::view, registry::object_of(state_.tables(), service))) continue;
      const std::vector<ExposeSettings> routes = ingress_routes(service);
      if (!all_routes_ && !suits_older_ingress(routes)) continue;
      for (std::uint32_t i = 0; i < (all_routes_ ? routes.size() : 1); ++i) {
        wire::ExposedService route{.service = service.name,
                                   .expose = routes[i],
                                   .index = i,
                                   .owner = all_routes_ ? owner : ""};
        if (!split_off_lost_hosts(route, lost)) continue;
        add_targets(service, route);
        route.is_fenced = registry::is_fenced(state_.tables(), service.name);
        if (!route.is_fenced) route.failed_orders = find_failed_orders(state_, route.expose.hosts);
        list_.rows.exposed.push_back(std::move(route));
      }
    }
  }

  // Lists each lost host as a route with a problem. Returns false if nothing is left to serve.
  bool split_off_lost_hosts(wire::ExposedService& route, const LostClaims& lost) {
    const std::vector<std::string> keys = claim_keys(route.expose);
    const std::vector<std::string> hosts = std::exchange(route.expose.hosts, {});
    bool is_served = false;
    for (std::size_t i = 0; i < keys.size(); ++i) {
      const auto winner = lost.find({route.service, keys[i]});
      if (winner == lost.end()) {
        is_served = true;
        if (!hosts.empty()) route.expose.hosts.push_back(hosts[i]);
      } else if (all_routes_) {
        wire::ExposedService& refused = list_.rows.exposed.emplace_back(route);
        if (!hosts.empty()) refused.expose.hosts = {hosts[i]};
        const bool is_visible = rights_.allows(
            Right::view, registry::object_of_service(state_, winner->second.service));
        refused.problem = lost_claim_text(winner->second, route.owner, is_visible);
      }
    }
    return is_served;
  }

  void add_targets(const ServiceRecord& service, wire::ExposedService& route) {
    std::vector<wire::InstanceRow>& rows = list_.rows.rows;
    const auto versions = services_.find(service.name);
    if (versions == services_.end()) return;
    for (const JobRecord* job : versions->second) {
      if (!services::serves_clients(service, job->spec.version)) continue;
      const std::string port = port_in_version(service, job->spec.version, route.index);
      const std::size_t first = rows.size();
      add(service.name, *job);
      for (std::size_t i = first; i < rows.size(); ++i) expose_port(rows[i].ports, port);
    }
    if (!all_routes_) return;
    for (const wire::InstanceRow& row : std::exchange(rows, {})) {
      for (const wire::InstancePort& port : row.ports) {
        if (row.is_ready && port.is_exposed) route.targets.push_back({row.address, port.port});
      }
    }
  }

  void add_service(const std::string& service, const std::vector<const JobRecord*>& versions) {
    std::optional<ServiceRecord> record;
    // Reading the record takes a while, and is not necessary if only one version has instances.
    if (std::ranges::count_if(versions,
                              [](const auto* job) { return has_wanted_instances(*job); }) > 1) {
      if (auto known = services::find_service(state_, service)) record = std::move(known->record);
    }
    for (const JobRecord* job : versions) {
      const bool is_next = record && !services::serves_clients(*record, job->spec.version);
      add(is_next ? service + std::string(next_suffix) : service, *job);
    }
    if (std::ranges::none_of(versions,
                             [](const auto* job) { return has_wanted_instances(*job); })) {
      declare_names(service, *std::ranges::max(versions, {},
                                               [](const auto* job) { return job->spec.version; }));
    }
  }

  // Clients resolve the names of a service before its first instance runs.
  void declare_names(const std::string& name, const JobRecord& job) {
    if (!has_details_ || !wanted_.empty()) return;
    if (job.spec.stages.front().settings.network.mode != NetworkMode::cluster) return;
    if (!rights_.allows(Right::view, registry::object_of(job.spec))) return;
    list_.rows.rows.push_back(
        {.service = name, .version = job.spec.version, .job = job.spec.id.value()});
    add_details(list_.rows.rows.back(), state_, job, nullptr);
  }

  void add(const std::string& name, const JobRecord& job) {
    if (!wanted_.empty() && wanted_ != name) return;
    if (!rights_.allows(Right::view, registry::object_of(job.spec))) return;
    const TaskSettings& settings = job.spec.stages.front().settings;
    const bool has_address =
        settings.network.mode == NetworkMode::cluster ||
        std::ranges::any_of(settings.network.ports,
                            [](const PortMapping& port) { return service_port_of(port) != 0; });
    if (addressed_ && !has_address && settings.allow_from.empty()) return;
    const std::size_t first = list_.rows.rows.size();
    for (const JobTask& task : job.tasks.front()) {
      if (task.state != JobTask::State::launched || !is_wanted(task)) continue;
      const TaskRecord* record = state_.find(TaskKey{jobs_framework(), task.task});
      if (record == nullptr || record->kill_requested) continue;
      const TaskStatus status = sources_.status_of(*record);
      const AgentRecord* agent = state_.find(record->agent);
      const bool is_unknown = status.state == TaskState::staging && agent != nullptr;
      // Nobody waits for an unreachable agent, but those of its tasks that are not lost go on.
      const bool is_silent = is_unknown && !sources_.has_reported(record->agent);
      if (is_unknown && agent->state == AgentRecord::State::registered) {
        list_.is_complete = false;
        list_.awaits_agents = list_.awaits_agents || is_silent;
      }
      if (status.state != TaskState::running && !is_silent) continue;
      list_.rows.rows.push_back({.service = name,
                                 .version = job.spec.version,
                                 .job = job.spec.id.value(),
                                 .task = task.task.value(),
                                 .agent = record->agent.value(),
                                 .hostname = agent == nullptr ? "" : agent->hostname,
                                 .address = agent == nullptr ? "" : sources_.address_of(*agent),
                                 .ports = ports_of(record->resources, settings.network),
                                 .is_ready = is_silent || services::is_ready(status, settings),
                                 .index = settings.ordered && record->job
                                              ? std::optional(record->job->index)
                                              : std::nullopt,
                                 .allow_from = settings.allow_from});
      if (has_details_) add_details(list_.rows.rows.back(), state_, job, agent);
      if (settings.network.mode == NetworkMode::cluster) {
        use_task_network(list_.rows.rows.back(), *record, status, settings.network, agent);
        if (has_details_ && record->job)
          add_instance_aliases(list_.rows.rows.back(), job.spec, record->job->index);
      }
    }
    if (first == list_.rows.rows.size() && has_wanted_instances(job))
      return declare_names(name, job);
    if (!has_details_ || settings.allow_from.empty() || first == list_.rows.rows.size()) return;
    const ClientMachines::Found machines = clients_.of(job);
    list_.rows.rows[first].client_machines = {machines.addresses.begin(), machines.addresses.end()};
    list_.is_complete = list_.is_complete && machines.is_complete;
    list_.awaits_agents = list_.awaits_agents || !machines.is_complete;
  }

  const InstanceSources& sources_;
  ClientMachines& clients_;
  const ClusterState& state_;
  const std::string& wanted_;
  const bool addressed_;
  const bool exposed_only_;
  const bool all_routes_;
  const bool has_details_;
  std::map<std::string_view, std::vector<const JobRecord*>> services_;
  const registry::CallerRights& rights_;
  InstanceList list_;
};

}  // namespace

InstanceList list_instances(const InstanceSources& sources, const wire::GetInstances& request,
                            const registry::CallerRights& rights) {
  ClientMachines clients(sources);
  return Lister(sources, request, rights, clients).list();
}

std::string cursor_of(const registry::Digest& digest) { return hex_of(digest[0]); }

const std::string& group_of(const JobRecord& job) {
  if (!job.spec.service.empty()) return job.spec.service;
  return lookup_name_of(job.spec);
}

std::vector<const JobRecord*> jobs_of_group(const ClusterState& state, std::string_view group) {
  return state.jobs().lookup(jobs_by_discovery_group, group);
}

InstanceList list_group(const InstanceSources& sources, const std::vector<const JobRecord*>& jobs,
                        ClientMachines& clients) {
  const registry::CallerRights everything = registry::CallerRights::everything();
  const wire::GetInstances request{.addressed = true, .changes = true};
  return Lister(sources, request, everything, clients).list(jobs);
}

}  // namespace cluster::operators
