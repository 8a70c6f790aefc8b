// Searches the output of tasks on the agent's disk.
#pragma once

#include <chrono>
#include <string>
#include <vector>

#include "api/wire/agent_history_messages.hpp"
#include "cluster/result.hpp"

namespace cluster::agentlib {

// `rows` has one entry for each cursor, with `is_open` or a refusal. The call blocks until shortly
// after `deadline`, and always advances the first cursor.
Result<wire::LogMatchRows> search_outputs(const std::string& agent_directory,
                                          const wire::SearchLogs&,
                                          std::vector<wire::LogMatches> rows,
                                          std::chrono::steady_clock::time_point deadline);

}  // namespace cluster::agentlib
