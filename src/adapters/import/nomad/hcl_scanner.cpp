#include "adapters/import/nomad/hcl_scanner.hpp"

#include <algorithm>
#include <cstdint>

#include "base/text/parse.hpp"

namespace cluster::importing {
namespace {

std::string utf8_of(std::uint32_t code) {
  std::string out;
  if (code < 0x80) {
    out += static_cast<char>(code);
  } else if (code < 0x800) {
    out += static_cast<char>(0xc0 | (code >> 6));
  } else if (code < 0x10000) {
    out += static_cast<char>(0xe0 | (code >> 12));
    out += static_cast<char>(0x80 | ((code >> 6) & 0x3f));
  } else {
    out += static_cast<char>(0xf0 | ((code >> 18) & 7));
    out += static_cast<char>(0x80 | ((code >> 12) & 0x3f));
    out += static_cast<char>(0x80 | ((code >> 6) & 0x3f));
  }
  if (code >= 0x80) out += static_cast<char>(0x80 | (code & 0x3f));
  return out;
}

}  // namespace

std::string HclScanner::read_name() {
  const std::size_t begin = at_;
  while (is_letter(peek()) || std::isdigit(static_cast<unsigned char>(peek())) != 0 ||
         peek() == '-') {
    ++at_;
  }
  if (at_ == begin) fail("expected a name");
  return since(begin);
}

bool HclScanner::is_at_word(std::string_view word) const {
  if (!rest().starts_with(word) || rest().size() == word.size()) return false;
  const char next = rest()[word.size()];
  return !is_letter(next) && std::isdigit(static_cast<unsigned char>(next)) == 0 && next != '-' &&
         next != '=' && rest().substr(word.size(), 2) != " =";
}

void HclScanner::expect(char c) {
  if (is_right_ && peek() != c) return fail(std::string("expected '") + c + "'");
  ++at_;
}

void HclScanner::skip_lines() {
  const bool before = std::exchange(crosses_lines_, true);
  skip_space();
  crosses_lines_ = before;
}

void HclScanner::skip_space() {
  while (at_ < text_.size()) {
    const char c = text_[at_];
    if (c == ' ' || c == '\t' || c == '\r' || (crosses_lines_ && c == '\n')) {
      ++at_;
    } else if (c == '#' || rest().starts_with("//")) {
      while (at_ < text_.size() && text_[at_] != '\n') ++at_;
    } else if (rest().starts_with("/*")) {
      at_ = std::min(text_.find("*/", at_ + 2), text_.size() - 2) + 2;
    } else {
      return;
    }
  }
}

void HclScanner::skip_line() {
  at_ = std::min(text_.find('\n', std::min(at_, text_.size())), text_.size() - 1) + 1;
}

int HclScanner::line_of_now() {
  const auto begin = text_.begin();
  if (at_ > counted_) {
    line_ += static_cast<int>(std::count(begin + static_cast<std::ptrdiff_t>(counted_),
                                         begin + static_cast<std::ptrdiff_t>(at_), '\n'));
    counted_ = at_;
  }
  return line_;
}

void HclScanner::fail(const std::string& what) {
  if (!is_right_) return;
  is_right_ = false;
  at_ = std::min(at_, text_.size());
  const std::size_t start = at_ == 0 ? 0 : text_.rfind('\n', at_ - 1) + 1;
  const auto end = text_.begin() + static_cast<std::ptrdiff_t>(at_);
  const auto line = static_cast<std::size_t>(std::count(text_.begin(), end, '\n')) + 1;
  error_ = std::to_string(line) + ":" + std::to_string(at_ - start + 1) + ": " + what;
  const std::string_view its_line = text_.substr(start, text_.find('\n', start) - start);
  const bool is_template = its_line.find("[[") != its_line.npos ||
                           its_line.find("= ${") != its_line.npos ||
                           its_line.find("%{") != its_line.npos;
  if (is_template) {
    error_ += "; if this is a template of Levant, Nomad Pack or Terraform, import what it produces";
  }
}

std::string HclScanner::read_escaped() {
  const char c = text_[std::min(at_, text_.size() - 1)];
  ++at_;
  if (c == 'n') return "\n";
  if (c == 't') return "\t";
  if (c == 'r') return "\r";
  if (c != 'u' && c != 'U') return std::string(1, c);
  const std::size_t size = c == 'u' ? 4 : 8;
  const std::string_view digits = text_.substr(std::min(at_, text_.size()), size);
  const std::uint32_t code = to_number<std::uint32_t>(digits, 16).value_or(0);
  const bool is_character =
      digits.size() == size && code > 0 && code < 0x110000 && (code < 0xd800 || code > 0xdfff);
  if (!is_character) return fail("\\u needs the digits of a character"), std::string();
  at_ += size;
  return utf8_of(code);
}

}  // namespace cluster::importing
