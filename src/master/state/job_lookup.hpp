// Finds the job behind a task or a service. `tables` are those of a state or of a view.
#pragma once

#include <cstdint>
#include <optional>

#include "api/model/job.hpp"
#include "api/model/records.hpp"
#include "api/model/service.hpp"

namespace cluster::registry {

// Returns the stage of a task; null: it is of no job, or its job is not stored any more.
template <class Tables>
const StageSpec* stage_of(const Tables& tables, const std::optional<JobRef>& task) {
  const JobRecord* job = task ? tables.jobs.get(task->job) : nullptr;
  const bool is_known = job != nullptr && task->stage < job->spec.stages.size();
  return is_known ? &job->spec.stages[task->stage] : nullptr;
}

// True for a task of a batch whose agent drains with a deadline, even if that has passed.
template <class Tables>
bool awaits_drain_deadline(const Tables& tables, const TaskRecord& task) {
  const AgentRecord* agent = tables.agents.get(task.agent);
  if (agent == nullptr || agent->drain_deadline == WallTime() || !task.job) return false;
  const JobRecord* job = tables.jobs.get(task.job->job);
  return job != nullptr && job->spec.kind == JobKind::batch;
}

// Returns the job of the version that serves, or of the latest one while none does. Null: there is
// none.
template <class Tables>
const JobRecord* job_of(const Tables& tables, const ServiceRecord& service) {
  const ServiceVersion* version = find_version(service, service.current);
  if (version == nullptr && !service.versions.empty()) version = &service.versions.back();
  return version == nullptr ? nullptr : tables.jobs.get(JobId(version->job));
}

// See `ServiceInfo::restarts`.
template <class Tables>
std::uint64_t restarts_of(const Tables& tables, const ServiceRecord& service) {
  std::uint64_t count = 0;
  for (const ServiceVersion& version : service.versions) {
    const bool is_latest = service.deployment && service.deployment->to == version.number;
    if (version.number != service.current && !is_latest) continue;
    const JobRecord* job = tables.jobs.get(JobId(version.job));
    if (job == nullptr) continue;
    for (const JobTask& task : job->tasks.front()) count += task.failures + task.losses;
  }
  return count;
}

}  // namespace cluster::registry
