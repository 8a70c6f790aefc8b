// Formats values for operators.
#pragma once

#include <string>

#include "cluster/types.hpp"

namespace cluster::operators {

// Formats a duration briefly: "0.4s", "12s", "3m", "2h", "4d".
std::string age_text(Duration);
std::string iso_text(WallTime);  // "2026-01-31T12:00:00.123Z", or "" for no time.

// Makes text from others harmless for a terminal: replaces control characters except \n and \t by
// spaces, and writes characters that turn the direction of text as "\u202e".
std::string for_terminal(std::string text);

}  // namespace cluster::operators
