// Shell completion. The scripts only pass the command line to `cluster __complete LINE`, so they
// stay valid when commands change.
#pragma once

#include <string_view>

namespace cluster::app {

// Prints a line for each candidate for the last word: the candidate, and optionally a tab and its
// description. The lines ":files" and ":directories" tell the shell to offer paths. It ends the
// process after a second, whatever the cluster does.
int print_completions(std::string_view line);

// Returns the script for bash, zsh or fish, in which @program@ stands for the program's name.
std::string_view completion_script(std::string_view shell);

}  // namespace cluster::app
