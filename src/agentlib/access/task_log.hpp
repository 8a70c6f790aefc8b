// Reads a chunk of a task's output for a client, from its sandbox or from the log archive.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "agentlib/process/log_reader.hpp"
#include "api/wire/file_messages.hpp"

namespace cluster::agentlib {

// It blocks, and fails like `read_log`. `times` gets those of the chunk, if they are requested.
Result<LogPart> read_task_log(const std::string& agent_directory, const wire::ReadTaskLog&,
                              std::uint32_t size_max, std::vector<wire::LogTime>& times);

}  // namespace cluster::agentlib
