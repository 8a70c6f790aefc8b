#include "master/controllers/services/route_claims.hpp"

#include <algorithm>
#include <chrono>
#include <set>
#include <utility>

#include "api/model/format.hpp"
#include "api/model/job_network.hpp"
#include "api/model/project_scope.hpp"
#include "base/bytes/crc32c.hpp"
#include "base/task/task_ports.hpp"
#include "base/text/lower_case.hpp"
#include "cluster/project_names.hpp"
#include "master/controllers/services/capacity_check.hpp"
#include "master/state/job_lookup.hpp"

namespace cluster::services {
namespace {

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

const std::string& claimant_of(const JobSpec& job) {
  return job.service.empty() ? lookup_name_of(job) : job.service;
}

bool is_rival_job(const JobSpec& job, const JobRecord& other) {
  return other.state == JobState::active && is_discoverable(other.spec) &&
         (job.service.empty() || other.spec.service != job.service);
}

bool is_claiming_job(const ClusterState& state, const JobSpec& job) {
  if (job.service.empty()) return true;
  const auto stored = find_service(state, job.service);
  return stored && !stored->record.is_stopping && is_claiming_version(stored->record, job.version);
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

// A new claim is younger than all others, whatever the clock says. But the services of one owner
// share their seniority, so that a host outlasts the service that claimed it first.
void add_claims(ServiceRecord& service, const std::string& owner, const std::set<std::string>& keys,
                const std::vector<RoutedService>& others, WallTime now) {
  auto next = static_cast<std::uint64_t>(std::max<std::int64_t>(
      1, std::chrono::duration_cast<std::chrono::microseconds>(now.time_since_epoch()).count()));
  for (const RoutedService& other : others) {
    for (const auto& [key, seniority] : other.record.claims) next = std::max(next, seniority + 1);
  }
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
  std::set<std::string> used;
  for (const ServiceVersion& version : service.versions)
    used.merge(keys_of_routes(ingress_routes(version.settings)));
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

std::vector<PublishedPort> ports_of_version(const JobSpec& job) {
  return published_ports_of(claimant_of(job), job.stages.front().settings.network);
}

// Returns the first of `wanted` that overlaps one of `taken`, as text; empty if there is none.
std::string first_taken_port(const std::vector<PublishedPort>& wanted,
                             const std::vector<PublishedPort>& taken) {
  const auto found = std::ranges::find_first_of(wanted, taken, ports_overlap);
  return found == wanted.end() ? "" : "port " + published_port_text(*found);
}

// Published ports are open on every agent, where they would also take the clients of an ingress.
std::string problem_of_published_ports(const ClusterState& state, const JobSpec& job,
                                       const std::vector<ExposeSettings>& routes,
                                       const std::vector<RoutedService>& others) {
  const auto taken_by = [&](const std::string& port, const std::string& service) {
    return port + " belongs to " + rival_text(state, service) + "; choose another port";
  };
  std::vector<PublishedPort> wanted = ports_of_version(job);
  const std::vector<PublishedPort> routed = ports_of_routes(routes);
  if (const std::string port = first_taken_port(wanted, routed); !port.empty()) {
    return port + " is in both network.publish and expose.tcp; remove one of them";
  }
  for (const RoutedService& other : others) {
    const std::string port =
        first_taken_port(wanted, ports_of_routes(claiming_routes(other.record)));
    if (!port.empty() && !other.record.is_stopping) return taken_by(port, other.record.name);
  }
  wanted.insert(wanted.end(), routed.begin(), routed.end());
  if (wanted.empty()) return {};
  for (const auto& [id, other] : state.jobs()) {
    const std::string& name = claimant_of(other.spec);
    if (!is_rival_job(job, other)) continue;
    const std::string port = first_taken_port(wanted, ports_of_version(other.spec));
    if (!port.empty() && is_claiming_job(state, other.spec)) return taken_by(port, name);
  }
  return {};
}

// All roles share the default project, where an alias must not take the clients of another role.
std::string problem_of_aliases(const ClusterState& state, const JobSpec& job) {
  if (!project_of_name(claimant_of(job)).empty()) return {};
  const auto aliases_of = [](const JobSpec& spec) -> const auto& {
    return spec.stages.front().settings.network.aliases;
  };
  const auto names_of = [&](const JobSpec& spec) {
    std::vector<std::string> names{lower_case(claimant_of(spec))};
    for (const ServiceAlias& alias : aliases_of(spec)) names.push_back(lower_case(alias.name));
    return names;
  };
  const std::vector<std::string> wanted = names_of(job);
  for (const auto& [id, record] : state.jobs()) {
    std::optional<JobSpec> changed;
    if (auto network =
            record.state == JobState::active ? changed_network(state, record) : std::nullopt)
      changed.emplace(record.spec).stages.front().settings.network = *std::move(network);
    const JobSpec& other = changed ? *changed : record.spec;
    if (!changed && !is_rival_job(job, record)) continue;
    if (aliases_of(job).empty() && aliases_of(other).empty()) continue;
    if (!project_of_name(claimant_of(other)).empty() || role_of(other) == role_of(job)) continue;
    const auto taken = std::ranges::find_first_of(wanted, names_of(other));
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
  for (const auto& [document_name, document] : state.documents()) {
    const auto name = service_of_document(document_name);
    // Reading the record takes a while.
    if (!name || document.value.view().find("\"expose\":") == std::string_view::npos) continue;
    auto stored = find_service(state, *name);
    if (!stored) continue;
    const JobRecord* job = registry::job_of(state.tables(), stored->record);
    services.push_back(
        {std::move(stored->record), route_owner(*name, job == nullptr ? nullptr : &job->spec)});
  }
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

std::string problem_of_job_claims(const ClusterState& state, const JobSpec& job) {
  if (!is_discoverable(job)) return {};
  std::string problem = problem_of_aliases(state, job);
  if (!problem.empty() || ports_of_version(job).empty()) return problem;
  return problem_of_published_ports(state, job, {}, routed_services(state));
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

  std::vector<RoutedService> all = routed_services(state);
  const std::string owner = route_owner(service.name, job);
  const bool keeps_owner = std::ranges::any_of(all, [&](const RoutedService& one) {
    return one.record.name == service.name && one.owner == owner;
  });
  std::erase_if(all, [&](const RoutedService& one) { return one.record.name == service.name; });
  if (std::string problem = problem_of_published_ports(state, *job, routes, all);
      !problem.empty()) {
    return Error{Errc::already_exists, std::move(problem)};
  }
  std::set<std::string> added = keys_of_routes(routes);
  if (known != nullptr) {
    for (const std::string& key : keys_of_routes(claiming_routes(*known))) added.erase(key);
  }
  add_claims(service, owner, added, all, now);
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
  if (state.format() < registry::format_of_routes) service.claims.clear();
  return changed;
}

}  // namespace cluster::services
