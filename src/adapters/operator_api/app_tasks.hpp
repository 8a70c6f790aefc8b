// Shows the instances of Marathon's apps as Marathon would have launched them. Pure.
#pragma once

#include <string>

#include "adapters/marathon/task_metadata.hpp"
#include "api/model/job.hpp"
#include "api/model/records.hpp"
#include "cluster/task.hpp"
#include "schema/mesos/tasks.pb.h"

namespace cluster::gateway {

bool is_app(const JobSpec&);
bool is_app(const TaskKey&, const TaskSpec&);

// The tasks of all jobs share a framework, but not its role. `job` is null if it is forgotten.
const std::string& role_of_task(const TaskRecord&, const JobRecord* job,
                                const std::string& of_framework);

// All tasks of one version of an app have this in common.
struct AppVersion {
  std::string name{};  // "web.shop" for the app "/shop/web"; "blog~web.shop" in a project.
  marathon::TaskMetadata metadata{};
  NetworkSettings network{};
};
// The arguments belong to a job or task for which `is_app` holds.
AppVersion app_version_of(const Command&, const TaskSettings&);
// Takes the metadata from the service's record if the job has none. `service` may be null.
AppVersion app_version_of(const JobSpec&, const DocumentRecord* service);

// Adds the name, the labels and `discovery`.
void describe(const AppVersion&, const Resources&, mesos::TaskInfo&);

// Returns the framework and the id under which the task of an app is listed.
TaskKey app_task_key(const TaskKey&);
// Derives the framework of apps from that of jobs.
FrameworkRecord apps_framework_of(FrameworkRecord jobs);

}  // namespace cluster::gateway
