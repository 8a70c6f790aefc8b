// The results and output files of batches.
#pragma once

#include <map>
#include <string>

#include "client/call.hpp"

namespace cluster::calls {

// Says for each agent which of its outputs later tasks have yet to copy: "stage load of job
// sales-1f0c9a3b and 2 more".
Op<std::map<AgentId, std::string>> needed_outputs(Call);

}  // namespace cluster::calls
