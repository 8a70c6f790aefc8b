// The files that a task of a batch leaves for later stages (TaskSettings::outputs).
//
// The file `outputs` beside the sandbox lists them from the task's start until one of them may be
// removed. So whoever still finds that file after reading has read everything.
//
// The supervisor uses this too, so it depends only on the standard library and the system.
#pragma once

#include <string>
#include <vector>

#include "base/files/file_stream.hpp"

namespace cluster::agentlib {

inline constexpr const char* stage_outputs_file = "outputs";

// `task` is the task's directory, and `paths` are plain ones below its sandbox: see `plain_path`.
// Returns 0 or an errno.
int list_stage_outputs(const std::string& task, const std::vector<std::string>& paths);

// Returns nothing if the task has left no files, or does not have them any more.
std::vector<std::string> read_stage_outputs(const std::string& task);

// Must be called before any of the files is removed.
void forget_stage_outputs(const std::string& task);

// Must be called when the task has succeeded; the time of the list becomes that of the task's end.
// Patterns in the list are replaced by their matches.
// Returns what is wrong with the first file that is missing, or "".
std::string check_stage_outputs(const std::string& task);

// Writes the files to `out` as the contents of one directory. Returns false if something was left
// out.
bool send_stage_outputs(const std::string& task, int out, const Complaint& complain);

// Writes one file or directory of an ended task's sandbox to `out`, as `send_files` does.
bool send_from_sandbox(const std::string& task, std::string path, int out,
                       const Complaint& complain);

}  // namespace cluster::agentlib
