// Names the objects of requests, for the comparison with grants that have a role or a job.
//
// A framework and its tasks have the framework's role, and its id as the job. A job and its tasks
// have the role that the job names; if its stages have several, the role around them all. A service
// has the role of the version that serves, and a schedule that of its job.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "api/model/access.hpp"
#include "api/model/schedule.hpp"
#include "api/model/service.hpp"
#include "api/rules/access_needs.hpp"
#include "cluster/project_names.hpp"
#include "cluster/task_settings.hpp"
#include "master/state/cluster_state.hpp"
#include "master/state/job_lookup.hpp"
#include "master/state/projects.hpp"

namespace cluster::registry {

// Returns the job that the runs of a schedule copy. It has no stages if it is unreadable.
JobSpec scheduled_job_of(const ScheduleRecord&);

AccessObject object_of(const FrameworkRecord&);
AccessObject object_of(const JobSpec&);
AccessObject object_of(const ScheduleRecord&);

// `tables` are those of a state or of a view.
template <class Tables>
AccessObject object_of(const Tables& tables, const ServiceRecord& service) {
  const JobRecord* job = job_of(tables, service);
  return {.role = job == nullptr ? "" : role_of(job->spec), .job = service.name, .is_job = true};
}
// Names the object of a task. `framework` is that of the task, or null if it is not known.
template <class Tables>
AccessObject object_of(const Tables& tables, const std::optional<JobRef>& job,
                       const FrameworkRecord* framework) {
  if (!job) return framework == nullptr ? AccessObject{} : object_of(*framework);
  const JobRecord* record = tables.jobs.get(job->job);
  return record == nullptr ? object_of(job->job) : object_of(record->spec);
}
// The same without the role of a job.
AccessObject object_of(const std::optional<JobRef>&, const FrameworkRecord* framework);

// Returns the object of a name that has no record: it has the role of its project, if any.
template <class Tables>
AccessObject object_in_project(const Tables& tables, const std::string& name) {
  AccessObject object{.job = name, .is_job = true};
  if (const std::string_view project = project_of_name(name); !project.empty())
    object.role = find_project(tables, project).value_or(ProjectRecord()).role;
  return object;
}

// For something unknown outside a project, these return an object without a role: only grants for
// every role concern it.
AccessObject object_of(const ClusterState&, const FrameworkId&);
AccessObject object_of(const ClusterState&, const TaskKey&);  // Also searches the history.
// The job with this id, or else the service with this name.
AccessObject object_of(const ClusterState&, const JobId&);
AccessObject object_of(const ClusterView&, const JobId&);
// The service with this name, or else the job with this id.
AccessObject object_of_service(const ClusterState&, const std::string& name);
AccessObject object_of_schedule(const ClusterState&, const std::string& name);
// Returns the object that somebody has named, with the role of its service or job if they left it
// out.
AccessObject with_role(const ClusterState&, AccessObject);

template <class Tables>
AccessObject object_of_secret(const Tables& tables, const std::string& name) {
  return project_of_name(name).empty() ? object_of_secret(name) : object_in_project(tables, name);
}

}  // namespace cluster::registry
