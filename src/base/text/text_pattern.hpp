// Compares texts with a regular expression.
#pragma once

#include <memory>
#include <string>

namespace cluster {

// An expression in POSIX' extended syntax, in which \d stands for a digit too. RE2 matches it in
// linear time. References to earlier groups and huge repetitions are invalid.
class TextPattern {
 public:
  explicit TextPattern(const std::string& expression);

  // Says what is wrong with the expression; empty if it is valid.
  const std::string& problem() const { return problem_; }
  // True if the whole text matches. An invalid expression matches nothing.
  bool matches(const std::string& text) const;

 private:
  struct Compiled;
  std::shared_ptr<const Compiled> compiled_;
  std::string problem_;
};

}  // namespace cluster
