#include "api/rules/job_names.hpp"

#include <utility>

#include "api/model/project_scope.hpp"

namespace cluster::jobs {
namespace {

std::set<std::string> names_of(const JobSpec& job) {
  std::set<std::string> names{job.id.value(), lookup_name_of(job), job.service};
  names.erase("");
  return names;
}

}  // namespace

bool is_called(const JobSpec& job, const std::string& name) {
  return !name.empty() &&
         (job.id.value() == name || lookup_name_of(job) == name || job.service == name);
}

void JobNames::add(const JobQueueKey& job, const JobSpec& spec) {
  Entry entry{.names = names_of(spec), .apart = {}};
  for (const StageSpec& stage : spec.stages) {
    for (const PlacementRule& rule : stage.settings.placement) {
      const bool is_apart = rule.rule == PlacementOperator::apart && rule.weight == 0;
      if (is_apart) entry.apart.insert(rule.value);
    }
  }
  for (const std::string& name : entry.names) names_[name].insert(job);
  for (const std::string& name : entry.apart) apart_[name].insert(job);
  jobs_[job] = std::move(entry);
}

void JobNames::remove(const JobQueueKey& job) {
  const auto entry = jobs_.extract(job);
  if (!entry) return;
  forget(names_, entry.mapped().names, job);
  forget(apart_, entry.mapped().apart, job);
}

void JobNames::forget(Index& index, const std::set<std::string>& names, const JobQueueKey& job) {
  for (const std::string& name : names) {
    const auto found = index.find(name);
    found->second.erase(job);
    if (found->second.empty()) index.erase(found);
  }
}

const std::set<JobQueueKey>& JobNames::find(const Index& index, const std::string& name) {
  static const std::set<JobQueueKey> none;
  const auto found = index.find(name);
  return found == index.end() ? none : found->second;
}

const std::set<JobQueueKey>& JobNames::called(const std::string& name) const {
  return find(names_, name);
}

std::set<JobQueueKey> JobNames::apart_from(const JobSpec& job) const {
  std::set<JobQueueKey> all;
  if (apart_.empty()) return all;
  for (const std::string& name : names_of(job)) {
    const std::set<JobQueueKey>& some = find(apart_, name);
    all.insert(some.begin(), some.end());
  }
  return all;
}

}  // namespace cluster::jobs
