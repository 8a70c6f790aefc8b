// Puts the inputs that the masters store into the sandbox of a new task: uploads, and the results
// of earlier stages.
//
// Threads: all functions block, and may be called from any thread but those of the runtime.
#pragma once

#include <stop_token>
#include <string>

#include "agentlib/preparation/downloads.hpp"
#include "api/outputs/stage_copies.hpp"
#include "api/wire/input_messages.hpp"
#include "cluster/task.hpp"

namespace cluster::agentlib {

// The masters send an upload once for all tasks of this agent, as long as it stays in `cache`.
Result<void> put_upload(const AskMasters&, Downloads& cache, const StageCopyRequest&, const Upload&,
                        const PrepareCall&);

// Writes the files of `TaskSettings::results_from`.
Result<void> put_results(const AskMasters&, const TaskSpec&, const std::string& sandbox,
                         const PrepareCall&);

}  // namespace cluster::agentlib
