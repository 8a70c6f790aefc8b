// Determines from the tree of commands what may complete an unfinished command line.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "command_tree.hpp"

namespace cluster::app {

struct Candidates {
  std::string prefix{};                        // The last word, without a leading "--option=".
  std::map<std::string, std::string> words{};  // Maps each match to its description.
  std::vector<Names> names{};                  // The caller looks these up.
  // The options and arguments before the last word, by their last names, with their values.
  std::map<std::string, std::string> given{};
};

// `line` begins with the program's name and ends at the cursor. Quotes are removed; nothing is
// expanded.
Candidates candidates_for(const CommandInfo& program, std::string_view line);

}  // namespace cluster::app
