// Small services of the operating system that several commands need.
#pragma once

#include <sys/types.h>

#include <optional>
#include <string>
#include <vector>

#include "cluster/result.hpp"
#include "cluster/types.hpp"

namespace cluster::app {

std::string environment_variable(const char* name);  // Empty if it is not set.

Error failure_of_system(const std::string& what);  // Appends the text of `errno`.

bool path_exists(const std::string& path);
// Writes a file atomically and durably. Only one process may write it at a time.
Result<void> replace_file(const std::string& path, const std::string& text);

// Fails and says why if this process could not listen there now.
Result<void> check_can_listen(const Endpoint&);

// A detached program has its own session, default signals and no descriptors of this process.
struct Detachment {
  std::string directory;
  std::string log_file;  // Its output is appended to this absolute path.
};
// Starts a program from PATH. Unless it is detached, its output goes to standard error.
Result<pid_t> start_program(std::vector<std::string> arguments,
                            const std::optional<Detachment>& detachment = {});

// Runs a program from PATH to its end, with its output on standard error. True if it succeeds.
bool run_tool(std::vector<std::string> arguments);

}  // namespace cluster::app
