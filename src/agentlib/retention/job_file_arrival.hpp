// Receives the outputs and logs that move to this agent (access/job_file_stream.hpp). Each task's
// files become an ordinary task directory. All functions block.
#pragma once

#include <cstdint>
#include <functional>
#include <stop_token>
#include <string>
#include <vector>

#include "api/outputs/stage_copies.hpp"
#include "api/wire/job_file_messages.hpp"
#include "base/files/file_stream.hpp"

namespace cluster::agentlib {

// Incomplete copies are below this directory, which is hidden from tasks.
std::string arriving_files_directory(const std::string& agent_directory);

// Creates `staging`/N for the Nth task, unless the sender has nothing of it. Returns how many tasks
// are complete.
std::uint32_t receive_job_files(int in, const std::string& staging,
                                const std::vector<wire::TaskWithFiles>&, const Complaint&);

// Takes the first `fetched.tasks` directories out of `staging`, and returns how far that went.
using AdoptJobFiles = std::function<wire::FetchedJobFiles(const std::string& staging,
                                                          const wire::FetchedJobFiles& fetched)>;

// Copies the files, and syncs them before and after `adopt`.
wire::FetchedJobFiles copy_job_files(const std::string& agent_directory, const AskAgent&,
                                     const wire::FetchJobFiles&, const AdoptJobFiles& adopt,
                                     const std::stop_token& cancel);

}  // namespace cluster::agentlib
