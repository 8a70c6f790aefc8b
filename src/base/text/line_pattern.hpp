// Finds the lines of a text that match a regular expression in RE2's syntax, in linear time.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "cluster/result.hpp"

namespace cluster {

class LinePattern {
 public:
  // An empty expression matches every line. Fails with `invalid_argument`.
  static Result<LinePattern> compile(const std::string& expression, bool ignore_case);

  // Returns the first matching line without its newline, and advances `text` past it. `text` must
  // begin at the start of a line.
  std::optional<std::string_view> take_match(std::string_view& text) const;

 private:
  struct Compiled;
  LinePattern() = default;

  std::string literal_;                       // Every match contains it.
  std::shared_ptr<const Compiled> compiled_;  // Null if the literal is the whole expression.
};

}  // namespace cluster
