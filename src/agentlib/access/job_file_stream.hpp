// Sends the outputs and logs of many ended tasks to the agent that takes them over.
//
// Each task is a sequence of parts, and then the byte `task_end`. A part is one byte that names its
// directory, and a file stream (base/files/file_stream.hpp). A task whose files were removed has no
// parts. The sender stops within a task that it cannot send completely.
//
// The supervisor uses this too, so it depends only on the standard library and the system.
#pragma once

#include <span>
#include <string>

#include "base/files/file_stream.hpp"

namespace cluster::agentlib {

enum class JobFilePart : char { sandbox = 's', task_directory = 't', task_end = '.' };

// True for the names of logs in a sandbox, and with `is_beside` for their parts and times.
bool is_task_log_file(const std::string& name, bool is_beside);

// `directory` and `archive` have a directory for each task. Returns false if it stopped early.
bool send_job_files(const std::string& directory, const std::string& archive,
                    std::span<const std::string> tasks, int out, const Complaint& complain);

}  // namespace cluster::agentlib
