// Completes specs that programs build with the defaults of job files, and checks them.
#pragma once

#include <string>

#include "cluster/job_spec.hpp"
#include "cluster/result.hpp"
#include "cluster/types.hpp"

namespace cluster::jobfile {

// See `JobSpec::normalized`. A second call changes nothing. The deadline stays as it is written.
Result<JobSpec> normalize(JobSpec, WallTime now);

// Returns what the masters store of a spec.
JobSpec stored_part(JobSpec);

// Chooses the network of a task that maps ports, for settings that name no `network.mode`: a port
// of the task's own, such as 80, needs a network of its own.
void choose_network(TaskSettings& settings);

// Like `problem_of`, but these accept what is valid with the namespaces that a project or
// confinement may still give the task. The master checks again after it has applied both.
std::string problem_before_admission(const TaskSettings&, bool names_network_mode);
std::string problem_before_admission(const JobSpec&);

WallTime system_time();

}  // namespace cluster::jobfile
