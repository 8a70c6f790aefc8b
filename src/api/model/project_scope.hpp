// Converts between the spec that a user writes, which has a project and plain names, and the one
// that the masters store, in which every name is qualified (ADR 0035).
#pragma once

#include <string>

#include "cluster/job_spec.hpp"
#include "cluster/result.hpp"

namespace cluster {

// `scope` is the client's project, or empty. Fails if the spec names another one. Call it only
// once: "default~db" becomes "db".
Result<JobSpec> qualified(JobSpec, const std::string& scope);
// Returns a spec of which `qualified` makes this one.
JobSpec unqualified(JobSpec);

std::string project_of(const JobSpec& stored);  // Empty for the default project.

// Returns the name by which others refer to a stored job. It is the id if the job has no name, or
// if its name, which is free text, has the prefix of a project that the job is not in.
const std::string& lookup_name_of(const JobSpec& stored);

}  // namespace cluster
