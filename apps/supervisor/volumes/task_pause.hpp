// Lets running tasks stand still for a moment, with SIGSTOP. `runs` are their run directories.
#pragma once

#include <string>
#include <vector>

// Returns once all their processes have stopped. False: some have not; stderr says so.
bool pause_tasks(const std::vector<std::string>& runs);
bool are_paused(const std::vector<std::string>& runs);
void resume_tasks(const std::vector<std::string>& runs);
