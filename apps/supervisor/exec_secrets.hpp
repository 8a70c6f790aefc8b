// Gives commands and health checks in a task the variables with secrets, which are in no file.
#pragma once

#include <sys/types.h>

#include <string>
#include <vector>

#include "agentlib/process/run_files.hpp"

// Keeps the values in memory of this supervisor. The task's environment is no reliable source,
// because servers overwrite it with their process title, or change their user.
void keep_secrets_for_exec(const cluster::agentlib::SecretTexts& secrets);

// Returns "NAME=value" for the secrets of the order. `task` is the supervisor's child.
std::vector<std::string> secret_variables(const cluster::agentlib::LaunchOrder& order, pid_t task);
