// Prepares specs for the masters, and submits jobs.
#pragma once

#include <string>

#include "api/wire/service_messages.hpp"
#include "client/call.hpp"
#include "cluster/client/jobs.hpp"

namespace cluster::calls {

// Qualifies the names in a user's spec (api/model/project_scope.hpp), and fills in its defaults.
Result<JobSpec> scoped_spec(const Call&, JobSpec);

// Reads the uploads that have no digest, and yields the spec with their digests. Unless `name` is
// empty, it also sends them: that is the job's id, or the name of its service or schedule.
Op<JobSpec> upload_files(Call, JobSpec, std::string name);
// The same, but sends nothing for a change that has been applied with this idempotency key.
Op<JobSpec> upload_files_once(Call, JobSpec, std::string name, ChangeOptions);

// Splits the service and schedule settings off a normalized spec.
wire::DeployRequest deploy_request_of(const JobSpec&);

Op<JobHandle> submit_job(Call, JobSpec, ChangeOptions);

}  // namespace cluster::calls
