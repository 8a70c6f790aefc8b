// Lets a command in a task have another user than the task's own command.
#pragma once

#include <string>

#include "agentlib/process/run_files.hpp"

// Returns why the order cannot get the capabilities of this process's bounding set, or "".
std::string grant_all_capabilities(cluster::agentlib::LaunchOrder& order);

// Changes the order's user, by the accounts that the task sees now. This process must be in the
// task's namespaces. Returns why that is impossible, or an empty text.
std::string choose_exec_user(const std::string& name, cluster::agentlib::LaunchOrder& order);

// Makes the image's root the user, with full access to its files, if the task has such a user.
void choose_file_owner(cluster::agentlib::LaunchOrder& order);
