// Sends the local files of a job (`TaskSettings::uploads`) to the masters. The functions block.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "cluster/result.hpp"
#include "model/job.hpp"
#include "wire/admin_body.hpp"

namespace cluster::transfers {

// Reads the uploads that have no digest, sets their digests, and returns their chunks. Relative
// sources begin at `directory`. Fails with `too_large` beyond the limits of model/uploads.hpp.
Result<std::vector<Bytes>> pack_uploads(JobSpec&, const std::string& directory);

// Returns the leader's response, and repeats the request after a failover.
using AskLeader = std::function<Result<wire::AdminBody>(const wire::AdminBody&)>;

// Stores the chunks for the job's role; submit the job within an hour. `name` is what permissions
// call it: the job's id, or the name of its service or schedule.
Result<void> send_uploads(const AskLeader&, const JobSpec&, const std::string& name,
                          const std::vector<Bytes>& chunks);

}  // namespace cluster::transfers
