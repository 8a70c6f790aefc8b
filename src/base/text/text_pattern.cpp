#include "base/text/text_pattern.hpp"

#include <re2/re2.h>

#include <algorithm>
#include <cctype>
#include <cstddef>
#include <optional>
#include <string_view>
#include <utility>

namespace cluster {
namespace {

constexpr std::size_t expression_length_max = 1000;
// Repetitions are written out, because RE2 counts only to 1000.
constexpr std::size_t expression_parts_max = 10'000;
constexpr std::size_t translation_size_max = 1 << 20;

// RE2 cannot tell the start of a word from its end. For expressions that do, each character of the
// text is put between two letters if it belongs to a word, and between two newlines otherwise.
// A word then starts at a boundary that starts a line, and ends at one that ends a line.
std::string with_word_padding(const std::string& text) {
  std::string padded;
  for (const char c : text) {
    const char pad = std::isalnum(static_cast<unsigned char>(c)) != 0 || c == '_' ? 'w' : '\n';
    padded += {pad, c, pad};
  }
  return padded;
}

// Translates POSIX' extended syntax, as glibc reads it, into that of RE2. They differ in escapes,
// in backslashes within lists, and in repetitions such as "a{,3}" and "a+?".
class PosixTranslator {
 public:
  explicit PosixTranslator(std::string_view expression)
      : rest_(expression),
        needs_padding_(expression.find("\\<") != expression.npos ||
                       expression.find("\\>") != expression.npos) {}

  std::string translate() { return (needs_padding_ ? "^(?:...)*" : "") + sequence(false).text; }
  bool needs_padding() const { return needs_padding_; }
  const std::string& problem() const { return problem_; }

 private:
  struct Piece {
    std::string text{};
    std::size_t parts = 1;
    bool is_repeatable = true;
  };

  Piece sequence(bool is_group) {
    Piece all{.text = "(?:", .parts = 0};
    while (!rest_.empty() && !(is_group && rest_.front() == ')')) {
      const bool opens_group = rest_.front() == '(';
      Piece piece = atom();
      if (needs_padding_ && piece.is_repeatable && !opens_group)
        piece.text = "(?:." + piece.text + ".)";
      while (piece.is_repeatable && rest_.find_first_of("*+?{") == 0) repeat(piece);
      all.text += piece.text;
      all.parts += piece.parts;
      check_size(all, 1);
    }
    if (is_group && !skip(")")) fail("a ( has no )");
    all.text += ')';
    return all;
  }

  Piece atom() {
    if (rest_.find_first_of("*+?{") == 0) fail("a repetition follows nothing");
    const char c = take();
    if (c == '(') return sequence(true);
    if (c == '[') return {.text = list()};
    if (c == '.') return {.text = "."};
    if (c == '^' || c == '$' || c == '|')
      return {.text = std::string(1, c), .is_repeatable = false};
    if (c != '\\') return {.text = literal(c)};
    switch (const char escaped = take()) {
      case 'w': return {.text = "\\w"};
      case 'W': return {.text = "\\W"};
      case 's': return {.text = "[[:space:]]"};
      case 'S': return {.text = "[^[:space:]]"};
      case '<': return {.text = "\\b(?m:^)", .is_repeatable = false};
      case '>': return {.text = "\\b(?m:$)", .is_repeatable = false};
      case 'b': return {.text = "\\b", .is_repeatable = false};
      case 'B': return {.text = "\\B", .is_repeatable = false};
      case '`': return {.text = "^", .is_repeatable = false};
      case '\'': return {.text = "$", .is_repeatable = false};
      default: return {.text = literal(escaped)};
    }
  }

  std::string list() {
    std::string text = skip("^") ? "[^" : "[";
    do {
      if (skip("[:")) {
        text += "[:" + take_until(":]") + ":]";
        continue;
      }
      text += list_character();
      if (!rest_.starts_with("-]") && skip("-")) text += "-" + list_character();
    } while (!rest_.empty() && rest_.front() != ']');
    if (!skip("]")) fail("a [ has no ]");
    return text + "]";
  }

  std::string list_character() {
    const std::string name = skip("[.")   ? take_until(".]")
                             : skip("[=") ? take_until("=]")
                                          : std::string(1, take());
    if (name.size() != 1) fail("a collating element is not one character");
    return literal(name[0]);
  }

  void repeat(Piece& piece) {
    if (!skip("{")) {
      piece.text = "(?:" + piece.text + take() + ")";
      return;
    }
    if (rest_.starts_with('}')) return fail("a repetition has no count");
    const std::size_t least = count().value_or(0);
    const std::optional<std::size_t> most = skip(",") ? count() : least;
    const std::size_t copies = most.value_or(least);
    if (!skip("}") || copies < least) return fail("a repetition is not of the form {2,5}");
    if (!check_size(piece, copies)) return;
    std::string text = "(?:";
    for (std::size_t i = 0; i < copies; ++i) text += piece.text + (i < least ? "" : "?");
    piece = {.text = text + (most ? ")" : piece.text + "*)"), .parts = piece.parts * copies};
    check_size(piece, 1);
  }

  std::optional<std::size_t> count() {
    std::optional<std::size_t> value;
    while (rest_.find_first_of("0123456789") == 0) {
      value = std::min(value.value_or(0) * 10 + static_cast<std::size_t>(take() - '0'),
                       expression_parts_max + 1);
    }
    return value;
  }

  bool check_size(const Piece& piece, std::size_t copies) {
    if (piece.parts * copies > expression_parts_max ||
        piece.text.size() * copies > translation_size_max)
      fail("it repeats too much");
    return problem_.empty();
  }

  static std::string literal(char c) {
    constexpr const char* digits = "0123456789abcdef";
    const auto byte = static_cast<unsigned char>(c);
    return {'\\', 'x', digits[byte / 16], digits[byte % 16]};
  }

  char take() { return rest_.empty() ? '\0' : std::exchange(rest_, rest_.substr(1)).front(); }
  std::string take_until(std::string_view end) {
    std::string text;
    while (!rest_.empty() && !skip(end)) text += take();
    return text;
  }
  bool skip(std::string_view text) {
    if (!rest_.starts_with(text)) return false;
    rest_.remove_prefix(text.size());
    return true;
  }
  void fail(const char* problem) {
    if (problem_.empty()) problem_ = problem;
    rest_ = {};
  }

  std::string_view rest_;
  bool needs_padding_;
  std::string problem_;
};

}  // namespace

struct TextPattern::Compiled {
  Compiled(const std::string& text, const RE2::Options& options, bool pads)
      : expression(text, options), needs_padding(pads) {}
  RE2 expression;
  bool needs_padding;
};

TextPattern::TextPattern(const std::string& expression) {
  if (expression.size() > expression_length_max) {
    problem_ = "it has more than " + std::to_string(expression_length_max) + " characters";
    return;
  }
  std::string whole = "^(";
  for (std::size_t i = 0; i < expression.size(); ++i) {
    const bool is_escape = expression[i] == '\\' && i + 1 < expression.size();
    if (is_escape && expression[i + 1] >= '1' && expression[i + 1] <= '9') {
      problem_ = "it refers to an earlier group";
      return;
    }
    if (is_escape && expression[i + 1] == 'd') {
      whole += "[0-9]";
      ++i;
    } else {
      whole += expression[i];
      if (is_escape) whole += expression[++i];
    }
  }
  whole += ")$";
  PosixTranslator translator(whole);
  const std::string translated = translator.translate();
  problem_ = translator.problem();
  if (!problem_.empty()) return;
  RE2::Options options;
  options.set_encoding(RE2::Options::EncodingLatin1);
  options.set_dot_nl(true);
  options.set_log_errors(false);
  compiled_ = std::make_shared<const Compiled>(translated, options, translator.needs_padding());
  problem_ = compiled_->expression.error();
}

bool TextPattern::matches(const std::string& text) const {
  if (!problem_.empty()) return false;
  const std::string padded = compiled_->needs_padding ? with_word_padding(text) : std::string();
  const std::string& input = compiled_->needs_padding ? padded : text;
  return compiled_->expression.Match(input, 0, input.size(), RE2::UNANCHORED, nullptr, 0);
}

}  // namespace cluster
