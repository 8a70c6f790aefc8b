// Measures an agent with many tasks, and prints a JSON line for each result.
#pragma once

#include <string>

namespace bench {

// With `only_rate`, it measures only how many tasks end in a second.
void measure_whole_agent(const std::string& directory, const std::string& supervisor, int tasks,
                         bool only_rate);

}  // namespace bench
