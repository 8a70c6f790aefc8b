// All copies of persistent volumes share these file operations. Problems are written to stderr.
#pragma once

#include <sys/resource.h>

#include <string>
#include <vector>

// Says that `what` has failed with the present errno. Returns the exit code for that.
int copy_failed(const std::string& what);

// Replaces this process by a program of the machine. Returns an exit code if there is none.
int become_program(std::vector<std::string> arguments, rlim_t memory_max = RLIM_INFINITY);
// Runs it to its end, and returns its exit code.
int run_program(std::vector<std::string> arguments, rlim_t memory_max = RLIM_INFINITY);

// Removes devices: they must not come from outside.
bool make_harmless(const std::string& directory);

bool sync_files(const std::string& directory);  // Syncs its whole file system.

// Makes the directory `fresh` the volume, all at once or not at all. What was there stays beside it
// as another volume, which is named on stdout. Returns an exit code.
int put_in_place(const std::string& fresh, const std::string& volume);

// Deletes a directory with everything in it.
void remove_place(const std::string& place);
