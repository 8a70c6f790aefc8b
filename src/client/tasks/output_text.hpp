// Turns the output of tasks into text for people. Pure.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/client/tasks.hpp"

namespace cluster::calls {

std::string valid_utf8(std::string_view text);  // Replaces other bytes by U+FFFD.

// Returns up to `count` lines as valid UTF-8. A progress bar has only its final state, and a long
// line only its beginning and end.
std::vector<std::string> last_lines_of(std::string_view output, std::size_t count);

// Returns the container that has ended the task, or "" for its own command.
std::string failed_container(const TaskInfo&);

}  // namespace cluster::calls
