#include "base/text/line_pattern.hpp"

#include <re2/re2.h>

#include <algorithm>
#include <cctype>
#include <cstring>
#include <utility>

namespace cluster {
namespace {

constexpr std::size_t line_pattern_size_max = 1000;
constexpr int line_program_size_max = 2000;  // The worst time per byte grows with it.
constexpr std::size_t useful_literal_min = 3;

// Returns the end of the list of characters that begins at `at`, such as "[^]a-z]".
std::size_t end_of_class(std::string_view text, std::size_t at) {
  at += text.substr(at).starts_with("[^") ? 2u : 1u;
  for (bool is_first = true; at < text.size() && (is_first || text[at] != ']'); ++at) {
    is_first = false;
    if (text.substr(at).starts_with("[:")) return text.size();  // Ends the analysis.
    if (text[at] == '\\') ++at;
  }
  return at;
}

// Returns a long run of characters that every match of a valid expression contains, or nothing if
// in doubt. Searching for it is several times as fast as RE2's automaton.
std::string required_literal(std::string_view text) {
  constexpr std::string_view simple_escapes = "dDsSwWbBtr";
  std::string best, run;
  int depth = 0;
  for (std::size_t i = 0; i < text.size(); ++i) {
    const bool is_escape = text[i] == '\\' && i + 1 < text.size();
    const char c = is_escape ? text[++i] : text[i];
    const bool is_special = is_escape ? std::isalnum(static_cast<unsigned char>(c)) != 0
                                      : std::string_view("()[{|*+?.^$").find(c) != text.npos;
    if (!is_special && depth == 0 && c >= ' ' && c <= '~') {
      run += c;
      continue;
    }
    if (is_escape) {
      if (is_special && simple_escapes.find(c) == text.npos) return {};
    } else {
      if ((c == '|' && depth == 0) || text.substr(i).starts_with("(?")) return {};
      if ((c == '*' || c == '?' || c == '{') && !run.empty()) run.pop_back();
      if (c == '(') ++depth;
      if (c == ')') --depth;
      if (c == '[') i = end_of_class(text, i);
      if (c == '{') i = text.find_first_not_of("0123456789,", i + 1);
      if (i >= text.size() || (c == '{' && text[i] != '}')) return {};
    }
    if (run.size() > best.size()) best = run;
    run.clear();
  }
  return run.size() > best.size() ? run : best;
}

Error invalid_line_pattern(const std::string& problem) {
  return {Errc::invalid_argument,
          "the pattern is invalid: " + problem +
              "; write a regular expression in RE2's syntax, such as 'timeout|refused'"};
}

}  // namespace

struct LinePattern::Compiled {
  Compiled(const std::string& text, const RE2::Options& options) : expression(text, options) {}
  RE2 expression;
};

Result<LinePattern> LinePattern::compile(const std::string& expression, bool ignore_case) {
  if (expression.size() > line_pattern_size_max)
    return invalid_line_pattern("it is longer than 1000 bytes");
  // Many lines are searched at once, so nothing may match a newline or the ends of that block.
  for (auto at = expression.find('\\'); at != expression.npos; at = expression.find('\\', at + 2)) {
    const char next = expression[at + 1];
    if (next == 'A' || next == 'z' || next == 'C')
      return invalid_line_pattern("use ^, $ and . instead of \\A, \\z and \\C");
  }
  RE2::Options options;
  options.set_log_errors(false);
  options.set_never_nl(true);
  options.set_never_capture(true);
  options.set_case_sensitive(!ignore_case);
  options.set_max_mem(2 << 20);
  // Errors quote the expression, so it is first checked as the user wrote it.
  const RE2 plain(expression, options);
  if (!plain.ok()) return invalid_line_pattern(plain.error());
  if (plain.ProgramSize() > line_program_size_max) return invalid_line_pattern("it is too complex");
  LinePattern pattern;
  if (!ignore_case) pattern.literal_ = required_literal(expression);
  if (pattern.literal_ == expression) return pattern;
  if (pattern.literal_.size() < useful_literal_min) pattern.literal_.clear();
  pattern.compiled_ = std::make_shared<const Compiled>("(?m)" + expression, options);
  return pattern;
}

std::optional<std::string_view> LinePattern::take_match(std::string_view& text) const {
  const auto search = [this](std::string_view part, re2::StringPiece* match) {
    return compiled_->expression.Match(re2::StringPiece(part.data(), part.size()), 0, part.size(),
                                       RE2::UNANCHORED, match, match == nullptr ? 0 : 1);
  };
  const bool has_literal = !literal_.empty() || !compiled_;
  while (!text.empty()) {
    const char* found = nullptr;
    if (has_literal) {
      found = static_cast<const char*>(
          ::memmem(text.data(), text.size(), literal_.data(), literal_.size()));
    } else if (re2::StringPiece match;
               search(text.substr(0, text.size() - (text.back() == '\n' ? 1 : 0)), &match)) {
      found = match.data();
    }
    if (found == nullptr) break;
    const auto at = static_cast<std::size_t>(found - text.data());
    const std::size_t begin = text.substr(0, at).rfind('\n') + 1;
    const std::size_t end = std::min(text.find('\n', at), text.size());
    const std::string_view line = text.substr(begin, end - begin);
    text.remove_prefix(std::min(end + 1, text.size()));
    if (!has_literal || !compiled_ || search(line, nullptr)) return line;
  }
  text.remove_prefix(text.size());
  return std::nullopt;
}

}  // namespace cluster
