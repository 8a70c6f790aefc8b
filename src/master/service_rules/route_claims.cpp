#include "master/service_rules/route_claims.hpp"

#include <algorithm>
#include <chrono>
#include <set>
#include <utility>

#include "api/model/job_network.hpp"
#include "api/model/project_scope.hpp"
#include "base/bytes/crc32c.hpp"
#include "base/reasons/reasons.hpp"
#include "base/task/task_ports.hpp"
#include "base/text/lower_case.hpp"
#include "cluster/project_names.hpp"
#include "master/jobs/published_ports.hpp"
#include "master/service_rules/capacity_check.hpp"
#include "master/state/document_index.hpp"
#include "master/state/job_lookup.hpp"

namespace cluster::services {
namespace {

using jobs::claimant_of;
using jobs::ports_of_version;

std::string route_owner(const std::string& service, const JobSpec* job) {
  const std::string project(project_of_name(service));
  if (!project.empty()) return "project:" + project;
  const std::string role = job == nullptr ? "" : role_of(*job);
  return "role:" + (role.empty() ? "*" : role);
}

bool is_claiming_version(const ServiceRecord& service, std::uint32_t number) {
  return number == service.current || (service.deployment && number == service.deployment->to &&
                                       (is_deploying(service) || service.current == 0));
}

bool is_rival_job(const JobSpec& job, const JobRecord& other) {
  return other.state == JobState::active && is_discoverable(other.spec) &&
         (job.service.empty() || other.spec.service != job.service);
}

bool is_claiming_job(const ClusterState& state, const JobSpec& job) {
  if (job.service.empty()) return true;
  const ServiceRecord* service = documents::services.find(state, job.service).understood();
  return service != nullptr && !service->is_stopping && is_claiming_version(*service, job.version);
}

std::vector<ExposeSettings> claiming_routes(const ServiceRecord& service) {
  std::vector<ExposeSettings> routes;
  for (const ServiceVersion& version : service.versions) {
    if (!is_claiming_version(service, version.number)) continue;
    for (ExposeSettings& route : ingress_routes(version.settings))
      routes.push_back(std::move(route));
  }
  return routes;
}

std::set<std::string> keys_of_routes(const std::vector<ExposeSettings>& routes) {
  std::set<std::string> keys;
  for (const ExposeSettings& route : routes) {
    for (std::string& key : claim_keys(route)) keys.insert(std::move(key));
  }
  return keys;
}

std::uint64_t seniority_of(const ServiceRecord& service, const std::string& key) {
  const auto found = service.claims.find(key);
  return found == service.claims.end() ? 0 : found->second;
}

std::set<std::string> keys_of_all_versions(const ServiceRecord& service) {
  std::set<std::string> keys;
  for (const ServiceVersion& version : service.versions)
    keys.merge(keys_of_routes(ingress_routes(version.settings)));
  return keys;
}

// Each service with a route also has the empty term.
IndexTerms route_terms(const ServiceRecord& service) {
  std::set<std::string> keys = keys_of_all_versions(service);
  if (keys.empty() || !service.newer.empty()) return {};
  keys.emplace();
  return {keys.begin(), keys.end()};
}
constexpr DocumentIndex<documents::services, route_terms> services_by_route{"services by route"};

IndexTerms seniority_terms(const ServiceRecord& service) {
  IndexTerms terms;
  if (!service.newer.empty()) return terms;
  for (const auto& [key, seniority] : service.claims) terms.push_back(number_term(seniority));
  return terms;
}
constexpr DocumentIndex<documents::services, seniority_terms> services_by_seniority{
    "services by seniority"};

RoutedService with_route_owner(const ClusterState& state, const ServiceRecord& service) {
  const JobRecord* job = registry::job_of(state.tables(), service);
  return {service, route_owner(service.name, job == nullptr ? nullptr : &job->spec)};
}

// Returns, by name, the other services whose claims can decide about these routes or the job's
// ports.
std::vector<RoutedService> rival_services(const ClusterState& state, const JobSpec& job,
                                          const std::vector<ExposeSettings>& routes) {
  std::map<std::string, const ServiceRecord*> found;
  const auto add = [&](const std::string& key) {
    for (const auto& service : services_by_route.lookup(state, key))
      found[service.key()] = service.get();
  };
  for (const std::string& key : keys_of_routes(routes)) {
    add(key);
    std::ranges::for_each(wider_claim_keys(key), add);
  }
  for (const PublishedPort& port : ports_of_version(job)) add("tcp:" + std::to_string(port.port));
  found.erase(job.service);
  std::vector<RoutedService> rivals;
  rivals.reserve(found.size());
  for (const auto& [name, service] : found) rivals.push_back(with_route_owner(state, *service));
  return rivals;
}

// Returns the seniority of the youngest claim of any other service, or 0.
std::uint64_t youngest_claim(const ClusterState& state, const std::string& service) {
  const auto& all = services_by_seniority.terms(state);
  const auto found = std::find_if(all.rbegin(), all.rend(), [&](const auto& entry) {
    return entry.second.size() > entry.second.count(document_of_service(service));
  });
  return found == all.rend() ? 0 : number_in_term(found->first);
}

// A new claim is younger than all others, whatever the clock says. But the services of one owner
// share their seniority, so that a host outlasts the service that claimed it first.
void add_claims(const ClusterState& state, ServiceRecord& service, const std::string& owner,
                const std::set<std::string>& keys, const std::vector<RoutedService>& others,
                WallTime now) {
  auto next = static_cast<std::uint64_t>(std::max<std::int64_t>(
      1, std::chrono::duration_cast<std::chrono::microseconds>(now.time_since_epoch()).count()));
  next = std::max(next, youngest_claim(state, service.name) + 1);
  next += crc32c(owner) % 1000;  // Orders the claims that two owners make in one millisecond.
  for (const std::string& key : keys) service.claims[key] = next;
  for (const RoutedService& other : others) {
    if (other.owner != owner) continue;
    for (const std::string& key : keys_of_routes(claiming_routes(other.record))) {
      if (!keys.contains(key) || key.starts_with("tcp:")) continue;
      service.claims[key] = std::min(service.claims[key], seniority_of(other.record, key));
    }
  }
}

void drop_unused_claims(ServiceRecord& service) {
  const std::set<std::string> used = keys_of_all_versions(service);
  std::erase_if(service.claims, [&](const auto& claim) { return !used.contains(claim.first); });
}

// With permissions, the caller may not be allowed to see the other service.
std::string rival_text(const ClusterState& state, const std::string& service) {
  return state.grants().empty() ? "service " + service : "another service";
}

std::vector<PublishedPort> ports_of_routes(const std::vector<ExposeSettings>& routes) {
  std::vector<PublishedPort> ports;
  for (const ExposeSettings& route : routes) {
    if (route.tcp != 0) ports.push_back({.port = route.tcp});
  }
  return ports;
}

// Returns the first of `wanted` that overlaps one of `taken`, as text; empty if there is none.
std::string first_taken_port(const std::vector<PublishedPort>& wanted,
                             const std::vector<PublishedPort>& taken) {
  const auto found = std::ranges::find_first_of(wanted, taken, ports_overlap);
  return found == wanted.end() ? "" : published_port_text(*found);
}

// Published ports are open on every agent, where they would also take the clients of an ingress.
reasons::Statement problem_of_published_ports(const ClusterState& state, const JobSpec& job,
                                              const std::vector<ExposeSettings>& routes,
                                              const std::vector<RoutedService>& others) {
  const auto taken_by = [&](const std::string& port, const std::string& service) {
    return reasons::port_taken(port, rival_text(state, service));
  };
  std::vector<PublishedPort> wanted = ports_of_version(job);
  const std::vector<PublishedPort> routed = ports_of_routes(routes);
  if (const std::string port = first_taken_port(wanted, routed); !port.empty()) {
    return {"port " + port + " is in both network.publish and expose.tcp; remove one of them"};
  }
  for (const RoutedService& other : others) {
    const std::string port =
        first_taken_port(wanted, ports_of_routes(claiming_routes(other.record)));
    if (!port.empty() && !other.record.is_stopping) return taken_by(port, other.record.name);
  }
  wanted.insert(wanted.end(), routed.begin(), routed.end());
  std::set<JobId> publishers;
  for (const PublishedPort& port : wanted) {
    for (const JobRecord* other : jobs::jobs_publishing(state, port.port))
      publishers.insert(other->spec.id);
  }
  for (const JobId& id : publishers) {
    const JobRecord& other = state.jobs().at(id);
    const std::string& name = claimant_of(other.spec);
    if (!is_rival_job(job, other)) continue;
    const std::string port = first_taken_port(wanted, ports_of_version(other.spec));
    if (!port.empty() && is_claiming_job(state, other.spec)) return taken_by(port, name);
  }
  return {};
}

std::vector<std::string> network_names_of(const JobSpec& job) {
  std::vector<std::string> names{lower_case(claimant_of(job))};
  for (const ServiceAlias& alias : job.stages.front().settings.network.aliases)
    names.push_back(lower_case(alias.name));
  return names;
}

IndexTerms network_name_terms(const JobRecord& job) {
  const bool may_have_names = is_discoverable(job.spec) ||
                              job.spec.stages.front().settings.network.mode == NetworkMode::cluster;
  if (job.state != JobState::active || !may_have_names ||
      !project_of_name(claimant_of(job.spec)).empty())
    return {};
  return network_names_of(job.spec);
}
constexpr TableIndex<JobRecord> jobs_by_network_name{"jobs by network name", network_name_terms};

IndexTerms changed_alias_terms(const JobNetworkRecord& record) {
  IndexTerms terms;
  for (const std::string& alias : record.network.aliases) terms.push_back(lower_case(alias));
  return terms;
}
constexpr DocumentIndex<documents::job_networks, changed_alias_terms> job_networks_by_alias{
    "job networks by alias"};

// Returns the jobs that may have one of these names in the default project.
std::set<JobId> jobs_with_names(const ClusterState& state, const std::vector<std::string>& names) {
  std::set<JobId> found;
  for (const std::string& name : names) {
    for (const JobRecord* job : state.jobs().lookup(jobs_by_network_name, name))
      found.insert(job->spec.id);
    for (const auto& network : job_networks_by_alias.lookup(state, name)) {
      if (const JobRecord* job = state.find(JobId(network.key()))) found.insert(job->spec.id);
    }
  }
  return found;
}

// All roles share the default project, where an alias must not take the clients of another role.
std::string problem_of_aliases(const ClusterState& state, const JobSpec& job) {
  if (!project_of_name(claimant_of(job)).empty()) return {};
  const auto aliases_of = [](const JobSpec& spec) -> const auto& {
    return spec.stages.front().settings.network.aliases;
  };
  const std::vector<std::string> wanted = network_names_of(job);
  for (const JobId& id : jobs_with_names(state, wanted)) {
    const JobRecord& record = state.jobs().at(id);
    std::optional<JobSpec> changed;
    if (auto network =
            record.state == JobState::active ? changed_network(state, record) : std::nullopt)
      changed.emplace(record.spec).stages.front().settings.network = *std::move(network);
    const JobSpec& other = changed ? *changed : record.spec;
    if (!changed && !is_rival_job(job, record)) continue;
    if (aliases_of(job).empty() && aliases_of(other).empty()) continue;
    if (!project_of_name(claimant_of(other)).empty() || role_of(other) == role_of(job)) continue;
    const auto taken = std::ranges::find_first_of(wanted, network_names_of(other));
    if (taken == wanted.end() || !is_claiming_job(state, other)) continue;
    return "the name " + *taken + " belongs to " + rival_text(state, claimant_of(other)) +
           ", which has another role; use a project";
  }
  return {};
}

std::set<std::string> sharing_warnings(const ClusterState& state,
                                       const std::vector<ExposeSettings>& routes,
                                       const RoutedService& other, const LostClaims& lost) {
  std::set<std::string> warnings;
  for (const ExposeSettings& theirs : ingress_routes(other.record)) {
    const std::set<std::string> keys = keys_of_routes({theirs});
    for (const ExposeSettings& route : routes) {
      if (route.tcp != 0 || !routes_meet(route, theirs)) continue;
      for (const std::string& key : claim_keys(route)) {
        if (!keys.contains(key) || lost.contains({other.record.name, key})) continue;
        warnings.insert(rival_text(state, other.record.name) + " also serves " + claim_text(key) +
                        (route.hosts.empty() ? "" : " at " + route.path) +
                        "; requests are split by expose.weight");
      }
    }
  }
  return warnings;
}

}  // namespace

std::vector<RoutedService> routed_services(const ClusterState& state) {
  std::vector<RoutedService> services;
  for (const auto& service : services_by_route.lookup(state))
    services.push_back(with_route_owner(state, *service));
  return services;
}

std::vector<RouteClaim> route_claims(const std::vector<RoutedService>& services) {
  std::vector<RouteClaim> claims;
  for (const auto& [service, owner] : services) {
    for (const ExposeSettings& route : claiming_routes(service)) {
      for (const std::string& key : claim_keys(route)) {
        claims.push_back(
            {.key = key,
             .service = service.name,
             .owner = owner,
             .seniority = service.is_stopping ? UINT64_MAX : seniority_of(service, key),
             .share_with = route.share_with});
      }
    }
  }
  return claims;
}

reasons::Statement problem_of_job_claims(const ClusterState& state, const JobSpec& job) {
  if (!is_discoverable(job)) return {};
  std::string problem = problem_of_aliases(state, job);
  if (!problem.empty() || ports_of_version(job).empty()) return {std::move(problem)};
  return problem_of_published_ports(state, job, {}, rival_services(state, job, {}));
}

Result<ChangedService> claim_routes(const ClusterState& state, const ServiceRecord* known,
                                    Result<ChangedService> changed, WallTime now) {
  if (!changed || changed->is_same) return changed;
  ServiceRecord& service = changed->record;
  drop_unused_claims(service);
  const JobSpec* job = target_job(state, *changed);
  const ServiceVersion* version = job == nullptr ? nullptr : find_version(service, job->version);
  if (version == nullptr) return changed;
  const std::vector<ExposeSettings> routes = ingress_routes(version->settings);
  if (std::string problem = problem_of_aliases(state, *job); !problem.empty()) {
    return Error{Errc::already_exists, std::move(problem)};
  }
  if (routes.empty() && ports_of_version(*job).empty()) return changed;

  std::vector<RoutedService> all = rival_services(state, *job, routes);
  const std::string owner = route_owner(service.name, job);
  const auto stored = documents::services.find(state, service.name);
  const bool keeps_owner =
      stored && !route_terms(*stored).empty() && with_route_owner(state, *stored).owner == owner;
  if (auto problem = problem_of_published_ports(state, *job, routes, all); !problem.empty())
    return problem.as(Errc::already_exists);
  std::set<std::string> added = keys_of_routes(routes);
  if (known != nullptr) {
    for (const std::string& key : keys_of_routes(claiming_routes(*known))) added.erase(key);
  }
  add_claims(state, service, owner, added, all, now);
  all.push_back({service, owner});
  const LostClaims lost = find_lost_claims(route_claims(all));
  all.pop_back();

  std::set<std::string> warnings;
  for (const std::string& key : keys_of_routes(routes)) {
    const auto found = lost.find({service.name, key});
    if (found == lost.end()) continue;
    const std::string why = lost_claim_text(found->second, owner, state.grants().empty());
    if (added.contains(key) || !keeps_owner) return Error{Errc::already_exists, why};
    // A service that has already lost a route can still be updated.
    warnings.insert("a route is not served: " + why);
  }
  for (const RoutedService& other : all) {
    if (!other.record.is_stopping) warnings.merge(sharing_warnings(state, routes, other, lost));
  }
  changed->warnings.insert(changed->warnings.end(), warnings.begin(), warnings.end());
  return changed;
}

}  // namespace cluster::services
