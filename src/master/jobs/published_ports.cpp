#include "master/jobs/published_ports.hpp"

#include <utility>

#include "api/model/project_scope.hpp"
#include "base/task/task_ports.hpp"
#include "master/routed_ports.hpp"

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
  return master::ports_in_terms(state.jobs().terms(jobs_by_port), within) +
         master::routed_ports(state, within);
}

}  // namespace cluster::jobs
