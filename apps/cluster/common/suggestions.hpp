// Says what is wrong with a word of the command line, and what may have been meant.
#pragma once

#include <string>
#include <vector>

namespace cluster::app {

// `known` are the commands that could stand there.
std::string unknown_command(const std::string& word, const std::vector<std::string>& known);

// Names the command for a line such as `jobs kill` or `services stop`, or returns an empty text.
std::string misplaced_verb(const std::string& kind, const std::string& word);

// `known` are the options of the chosen command, with their dashes. `runs_program` is true if the
// command runs a program, whose options must follow --.
std::string unknown_option(const std::string& word, const std::vector<std::string>& known,
                           bool runs_program);

}  // namespace cluster::app
