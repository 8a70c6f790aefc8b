// A secret whose `variable` has the form "$(secret:WORD)" sets no variable. Its value replaces that
// text in the arguments and variables of its containers.
#pragma once

#include <string_view>

namespace cluster {

inline constexpr std::string_view secret_placeholder_begin = "$(secret:";

inline bool is_secret_placeholder(std::string_view variable) {
  return variable.starts_with(secret_placeholder_begin) &&
         variable.find(')') == variable.size() - 1 && variable.find('\0') == variable.npos;
}

}  // namespace cluster
