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
#include "base/bytes/crc32c.hpp"
#include "base/bytes/row_hash.hpp"
#include "base/task/task_ports.hpp"
#include "base/task/task_settings_fields.hpp"
#include "base/text/hex.hpp"
#include "master/operator/queries/client_machines.hpp"
#include "master/operator/queries/failed_orders.hpp"
#include "master/operator/queries/instance_of_task.hpp"
#include "master/service_rules/changes.hpp"
#include "master/service_rules/instances.hpp"
#include "master/service_rules/record.hpp"
#include "master/service_rules/route_claims.hpp"
#include "master/state/access_objects.hpp"
#include "master/state/project_gate.hpp"

namespace cluster::operators {
namespace {

constexpr std::string_view next_suffix = "-next";

bool has_wanted_instances(const JobRecord& job) {
  return std::ranges::any_of(job.tasks.front(),
                             [](const JobTask& task) { return is_wanted(task); });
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
         const registry::CallerRights& rights, ClientMachines& clients,
         std::span<const wire::InstanceRow> earlier = {})
      : sources_(sources),
        clients_(clients),
        state_(sources.state),
        wanted_(request.service),
        part_(request.part),
        parts_(request.parts),
        addressed_(request.addressed),
        exposed_only_(request.exposed),
        has_details_(request.changes),
        rights_(rights),
        writer_(earlier, list_.rows.rows) {}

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
  InstanceList list(const std::vector<const JobRecord*>& jobs, ListedJobs& listed) {
    earlier_jobs_ = std::exchange(listed, {});
    listed_ = &listed;
    for (const JobRecord* job : jobs) take(*job);
    add_services();
    list_.is_unchanged = !writer_.finish();
    list_.rows.rows.shrink_to_fit();
    if (!list_.rows.rows.empty()) list_.digest = digest_of(list_.rows);
    return std::move(list_);
  }

 private:
  bool is_in_part(const std::string& group) const {
    return parts_ == 0 || crc32c(group) % parts_ == part_;
  }
  void take_wanted() {
    if (wanted_.empty() && parts_ == 0) {
      for (const auto& [id, job] : state_.jobs()) take(job);
      return;
    }
    if (wanted_.empty()) {
      for (const auto& [group, ids] : state_.jobs().terms(jobs_by_discovery_group)) {
        if (!is_in_part(group)) continue;
        for (const JobId& id : ids) take(state_.jobs().at(id));
      }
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
      if (wanted_.empty() ? !is_in_part(service.name) : wanted_ != service.name) continue;
      for (const JobRecord* job : jobs_of_group(state_, service.name)) take(*job);
      if (!rights_.allows(Right::view, registry::object_of(state_.tables(), service))) continue;
      const std::vector<ExposeSettings> routes = ingress_routes(service);
      for (std::uint32_t i = 0; i < routes.size(); ++i) {
        wire::ExposedService route{
            .service = service.name, .expose = routes[i], .index = i, .owner = owner};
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
      } else {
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
    writer_.add(row_without_task(state_, name, job));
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
    const JobTasks& tasks = job.tasks.front();
    ListedJob known;
    if (const auto earlier = earlier_jobs_.extract(job.spec.id))
      known = std::move(earlier.mapped());
    if (known.name != name) known = {.name = name, .tasks = {}};
    if (listed_ != nullptr) known.tasks.resize(tasks.size());
    const bool names_clients = has_details_ && !settings.allow_from.empty();
    const std::size_t first = writer_.size();
    for (std::size_t i = 0; i < tasks.size(); ++i) {
      ListedTask unknown;
      ListedTask& listed = listed_ != nullptr ? known.tasks[i] : unknown;
      if (tasks[i].state == JobTask::State::launched && is_wanted(tasks[i])) {
        add_task(name, job, tasks[i], names_clients && writer_.size() == first, listed);
      } else {
        listed = {};
      }
    }
    if (listed_ != nullptr) listed_->emplace(job.spec.id, std::move(known));
    if (first == writer_.size() && has_wanted_instances(job)) declare_names(name, job);
  }

  void add_task(const std::string& name, const JobRecord& job, const JobTask& task,
                bool names_clients, ListedTask& listed) {
    const auto position = static_cast<std::uint32_t>(writer_.size());
    const bool has_clients =
        listed.row && (names_clients || !writer_.earlier(*listed.row).client_machines.empty());
    if (listed.attempt != task.attempt || has_clients) {
      InstanceOfTask found = instance_of_task(sources_, name, job, task.task, has_details_);
      ++list_.tasks_read;
      listed = {.attempt = task.attempt,
                .is_complete = found.is_complete,
                .awaits_agent = found.awaits_agent};
      if (found.row && names_clients) add_clients(*found.row, job);
      if (found.row) writer_.add(*std::move(found.row));
    } else if (listed.row) {
      writer_.add_earlier(*listed.row);
    }
    if (writer_.size() > position) listed.row = position;
    list_.is_complete = list_.is_complete && listed.is_complete;
    list_.awaits_agents = list_.awaits_agents || listed.awaits_agent;
  }

  void add_clients(wire::InstanceRow& row, const JobRecord& job) {
    const ClientMachines::Found machines = clients_.of(job);
    row.client_machines = {machines.addresses.begin(), machines.addresses.end()};
    list_.tasks_read += machines.addresses.size();
    list_.is_complete = list_.is_complete && machines.is_complete;
    list_.awaits_agents = list_.awaits_agents || !machines.is_complete;
  }

  const InstanceSources& sources_;
  ClientMachines& clients_;
  const ClusterState& state_;
  const std::string& wanted_;
  const std::uint32_t part_;
  const std::uint32_t parts_;
  const bool addressed_;
  const bool exposed_only_;
  const bool has_details_;
  std::map<std::string_view, std::vector<const JobRecord*>> services_;
  const registry::CallerRights& rights_;
  InstanceList list_;
  InstanceRowWriter writer_;
  ListedJobs earlier_jobs_;
  ListedJobs* listed_ = nullptr;  // Null: nothing is remembered.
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
                        ClientMachines& clients, std::span<const wire::InstanceRow> earlier,
                        ListedJobs& listed) {
  const registry::CallerRights everything = registry::CallerRights::everything();
  const wire::GetInstances request{.addressed = true, .changes = true};
  return Lister(sources, request, everything, clients, earlier).list(jobs, listed);
}

}  // namespace cluster::operators
