#include "cluster/text.hpp"

#include <cmath>
#include <optional>
#include <string>

#include "base/text/parse.hpp"

namespace cluster {
namespace {

constexpr double mebibyte = 1 << 20;

struct WrittenSize {
  double number = 0;
  std::optional<double> unit{};  // In bytes; none: there is only a number.
};

std::string quoted_size(std::string_view text) {
  constexpr std::size_t shown_max = 40;
  return "'" + std::string(text.substr(0, shown_max)) + (text.size() > shown_max ? "...'" : "'");
}

std::string_view trimmed(std::string_view text) {
  constexpr std::string_view spaces = " \t\r\n";
  const auto first = text.find_first_not_of(spaces);
  if (first == text.npos) return {};
  return text.substr(first, text.find_last_not_of(spaces) - first + 1);
}

// Returns the bytes of "b", "k", "kb", "ki", "kib" and so on; none for other words.
std::optional<double> unit_of(std::string_view word) {
  std::string unit(word);
  for (char& c : unit) {
    if (c >= 'A' && c <= 'Z') c = static_cast<char>(c - 'A' + 'a');
  }
  if (unit == "b" || unit == "byte" || unit == "bytes") return 1;
  constexpr std::string_view prefixes = "kmgtpe";
  const auto power = prefixes.find(unit.front());
  const std::string_view rest = std::string_view(unit).substr(1);
  const bool is_known =
      power != prefixes.npos && (rest.empty() || rest == "b" || rest == "i" || rest == "ib");
  return is_known ? std::optional(std::exp2(10 * static_cast<double>(power + 1))) : std::nullopt;
}

std::optional<WrittenSize> read_size(std::string_view text) {
  std::string_view typed = trimmed(text);
  WrittenSize size;
  size.number = take_number<double>(typed).value_or(-1);
  if (!std::isfinite(size.number) || size.number < 0) return std::nullopt;
  const auto word = trimmed(typed);
  if (word.empty()) return size;
  size.unit = unit_of(word);
  return size.unit ? std::optional(size) : std::nullopt;
}

std::string advice_on(std::string_view text) {
  return text.find(',') == text.npos ? "" : "; write a decimal point, as in 1.5GiB";
}

}  // namespace

Result<std::uint64_t> parse_size(std::string_view text) {
  const auto size = read_size(text);
  if (!size) {
    return Error{Errc::invalid_argument,
                 quoted_size(text) +
                     " is not a size; write a number of bytes, or a unit (K, M, G, T), as in 4096, "
                     "512K, 64MiB or 1.5 GiB" +
                     advice_on(text)};
  }
  const double bytes = size->number * size->unit.value_or(1);
  if (bytes >= 0x1p63) {
    return Error{Errc::invalid_argument, quoted_size(text) + " is too large; the most is 7EiB"};
  }
  return static_cast<std::uint64_t>(std::llround(bytes));
}

Result<double> parse_mebibytes(std::string_view text) {
  const auto size = read_size(text);
  if (size) return size->number * size->unit.value_or(mebibyte) / mebibyte;
  return Error{Errc::invalid_argument,
               quoted_size(text) +
                   " is not a size; write a number of MiB, or a unit (K, M, G, T), as in 512, 512M "
                   "or 1.5 GiB" +
                   advice_on(text)};
}

}  // namespace cluster
