// Asks which outputs and failure logs depend on agents that leave.
#pragma once

#include <string>

#include "api/wire/job_file_messages.hpp"
#include "client/call.hpp"

namespace cluster::calls {

// See `wire::GetJobFiles`. Yields no rows if some masters are too old.
Op<wire::JobFileHolders> get_job_files(Call, std::string agent);

}  // namespace cluster::calls
