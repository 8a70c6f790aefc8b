// Writes and extracts tar archives inside a task, whose image therefore needs no tar. The task's
// own root and user confine them.
#pragma once

#include <sys/types.h>

#include <string>

struct FileOwner {
  uid_t user = 0;
  gid_t group = 0;
};

// Changes this process's root to a view without mounts, so that the files below them are visible.
bool uncover_root();

// Carries out an action of `exec_archive` on the standard streams, and returns an exit code.
int run_archive(const std::string& action, const std::string& path, FileOwner of_task);
