#include "master/jobs/published_ports.hpp"

#include <set>
#include <utility>

#include "api/model/project_scope.hpp"
#include "api/model/service.hpp"
#include "base/task/task_ports.hpp"
#include "master/state/document_index.hpp"

namespace cluster::jobs {
namespace {

IndexTerms published_port_terms(const JobRecord& job) {
  IndexTerms terms;
  if (job.state != JobState::active || !is_discoverable(job.spec)) return terms;
  for (const PublishedPort& port : ports_of_version(job.spec))
    terms.push_back(number_term(port.port));
  return terms;
}
constexpr TableIndex<JobRecord> jobs_by_port{"jobs by published port", published_port_terms};

// Earlier versions count too, because a rollback opens their ports again.
IndexTerms routed_port_terms(const ServiceRecord& service) {
  std::set<std::string> terms;
  for (const ServiceVersion& version : service.versions) {
    for (const ExposeSettings& route : ingress_routes(version.settings)) {
      if (route.tcp != 0) terms.insert(number_term(route.tcp));
    }
  }
  return {terms.begin(), terms.end()};
}
constexpr DocumentIndex<documents::services, routed_port_terms> services_by_tcp_port{
    "services by TCP port"};

template <class Terms>
Resources ports_in_terms(const Terms& all, Interval within) {
  Ranges ranges;
  for (auto at = all.lower_bound(number_term(within.first)); at != all.end(); ++at) {
    const std::uint64_t port = number_in_term(at->first);
    if (port >= within.end) break;
    ranges.push_back({port, port + 1});
  }
  Resources ports;
  ports.set("ports", std::move(ranges));
  return ports;
}

}  // namespace

const std::string& claimant_of(const JobSpec& job) {
  return job.service.empty() ? lookup_name_of(job) : job.service;
}

std::vector<PublishedPort> ports_of_version(const JobSpec& job) {
  return published_ports_of(claimant_of(job), job.stages.front().settings.network);
}

std::vector<const JobRecord*> jobs_publishing(const ClusterState& state, std::uint16_t port) {
  return state.jobs().lookup(jobs_by_port, number_term(port));
}

Resources all_published_ports(const ClusterState& state, Interval within) {
  return ports_in_terms(state.jobs().terms(jobs_by_port), within) +
         ports_in_terms(services_by_tcp_port.terms(state), within);
}

}  // namespace cluster::jobs
