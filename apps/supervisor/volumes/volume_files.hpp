// All copies of persistent volumes share these file operations. Problems are written to stderr.
#pragma once

#include <sys/resource.h>

#include <string>
#include <vector>

// Says that `what` has failed with the present errno. Returns the exit code for that.
int copy_failed(const std::string& what);

// Runs a program of the machine to its end, and returns its exit code.
int run_program(std::vector<std::string> arguments, rlim_t memory_max = RLIM_INFINITY);

// Removes devices: they must not come from outside.
bool make_harmless(const std::string& directory);

bool sync_files(const std::string& directory);  // Syncs its whole file system.
