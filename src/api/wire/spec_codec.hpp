// Encodes specs as bytes: they are encoded once when they enter the system, and decoded once when
// they are executed.
#pragma once

#include "api/model/job.hpp"
#include "cluster/result.hpp"
#include "cluster/task.hpp"

namespace cluster::wire {

Bytes encode(const TaskSpec&);
Result<TaskSpec> decode_task_spec(ByteView);

Bytes encode(const JobSpec&);
Result<JobSpec> decode_job_spec(ByteView);

// Returns an empty string if the spec can be run, otherwise one line that says what is wrong and
// what would be right.
std::string problem_of(const TaskSpec&);

}  // namespace cluster::wire
