// The lines of /etc/hosts. A task's file is changed in place, because one that is mounted in a
// container cannot be replaced.
//
// The supervisor uses this too, so it depends only on the standard library and the system.
#pragma once

#include <cstddef>
#include <functional>
#include <string>
#include <string_view>

namespace cluster::agentlib {

// The task may write to its file, too. A longer one is left alone.
inline constexpr std::size_t hosts_size_max = 16 << 20;

// What a task appends to its file follows this line.
inline constexpr std::string_view own_lines_mark = "# Added by the task:\n";

// Returns the lines without comments, and without the names for which `drops` returns true.
std::string hosts_without(std::string_view text,
                          const std::function<bool(const std::string& name)>& drops);

// Returns a line whose address `set_address` can change.
std::string hosts_line(std::string_view address, std::string_view name);

// Sets the address of a name. Returns 0 or an errno.
int set_address(const std::string& file, std::string_view address, std::string_view name);

// Replaces what follows the line `mark`, up to `own_lines_mark`, by what `make` returns for the
// text before it. Nothing changes if the task has removed that line or locked the file against the
// agent. Returns 0 or an errno.
int set_end(const std::string& file, std::string_view mark,
            const std::function<std::string(std::string_view before)>& make);

}  // namespace cluster::agentlib
