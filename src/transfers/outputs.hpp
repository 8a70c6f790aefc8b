// Finds and downloads the outputs of batches (`TaskSettings::outputs`). The functions block.
#pragma once

#include <cstddef>
#include <map>
#include <string>

#include "admin/client.hpp"
#include "cluster/result.hpp"
#include "model/records.hpp"

namespace cluster::transfers {

// Copies the outputs of the stage's successful tasks to `directory`/STAGE, which must not exist:
// below 0, 1 and so on if the stage is an array or has several tasks. That directory appears only
// when it is complete. Returns the number of these tasks; without any, nothing is created.
Result<std::size_t> download_outputs(admin::Client&, const JobRecord&, std::size_t stage,
                                     const std::string& directory, Duration timeout);

// Says for each agent which of its outputs later tasks have yet to copy: "stage load of job
// sales-1f0c9a3b and 2 more".
Result<std::map<AgentId, std::string>> needed_outputs(admin::Client&, Duration timeout);

}  // namespace cluster::transfers
