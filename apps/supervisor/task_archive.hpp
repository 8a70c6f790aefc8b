// Writes and extracts tar archives inside a task, whose image therefore needs no tar. The task's
// own root and user confine them. Both return an exit code, and print problems to standard error.
#pragma once

#include <string>

int write_tar(const std::string& path, bool is_recursive);  // To the standard output.
int extract_tar(const std::string& directory);              // From the standard input.
