#include "client/services/table_text.hpp"

#include <algorithm>
#include <cmath>

#include "base/text/parse.hpp"
#include "cluster/text.hpp"

namespace cluster::calls {
namespace {

constexpr std::size_t group_size = 3;

std::optional<double> plain_number(std::string_view text) {
  const auto value = to_number<double>(text);
  return value && std::isfinite(*value) ? value : std::nullopt;
}

// True if the text has only digits, separators and a sign.
bool is_amount(std::string_view text) {
  return !text.empty() && text.find_first_not_of("0123456789.,-") == text.npos &&
         text.find_first_of("0123456789") != text.npos;
}

// True if the separator can stand between thousands: 1,234 or 12.345.678.
bool can_group(std::string_view text, char separator) {
  std::size_t first = std::min(text.find(separator), text.size());
  const std::size_t sign = text.starts_with('-') ? 1 : 0;
  if (first <= sign || first - sign > group_size || text[sign] == '0') return false;
  for (std::size_t at = first; at < text.size(); at += group_size + 1) {
    const std::string_view group = text.substr(at + 1, group_size);
    const bool is_group = text[at] == separator && group.size() == group_size &&
                          group.find_first_not_of("0123456789") == group.npos;
    if (!is_group) return false;
  }
  return true;
}

std::string without(std::string_view text, char separator) {
  std::string rest(text);
  std::erase(rest, separator);
  return rest;
}

}  // namespace

char separator_in(std::string_view line) {
  bool is_quoted = false;
  std::string found;
  for (const char c : line) {
    if (c == '"') is_quoted = !is_quoted;
    if (!is_quoted) found += c;
  }
  for (const char separator : {';', '\t'}) {
    if (found.find(separator) != std::string::npos) return separator;
  }
  return ',';
}

std::vector<std::string> table_cells(std::string_view line, char separator) {
  std::vector<std::string> cells(1);
  bool is_quoted = false;
  for (std::size_t i = 0; i < line.size(); ++i) {
    const char c = line[i];
    if (c == '"' && is_quoted && line.substr(i + 1).starts_with('"')) {
      cells.back() += line[++i];
    } else if (c == '"') {
      is_quoted = !is_quoted;
    } else if (c == separator && !is_quoted) {
      cells.emplace_back();
    } else {
      cells.back() += c;
    }
  }
  for (std::string& cell : cells) cell = std::string(without_spaces(cell));
  return cells;
}

void NumberReader::look_at(std::string_view text) {
  if (!is_amount(text)) return;
  const auto comma = text.rfind(',');
  const auto point = text.rfind('.');
  if (comma != text.npos && point != text.npos) {
    (comma > point ? has_decimal_comma_ : has_decimal_point_) = true;
  } else if (comma != text.npos && !can_group(text, ',')) {
    has_decimal_comma_ = true;
  } else if (point != text.npos && !can_group(text, '.')) {
    has_decimal_point_ = true;
  }
}

Result<double> NumberReader::read(std::string_view text) const {
  const Error wrong{Errc::invalid_argument, "\"" + std::string(text) + "\", not a number"};
  if (!is_amount(text)) {  // Also 1e3.
    const auto number = plain_number(text);
    return number ? Result<double>(*number) : wrong;
  }
  const bool has_comma = text.find(',') != text.npos;
  const bool has_point = text.find('.') != text.npos;
  const bool is_grouped = can_group(text, has_comma ? ',' : '.');
  char decimal = '.';
  if (has_comma && has_point) {
    decimal = text.rfind(',') > text.rfind('.') ? ',' : '.';
  } else if (is_grouped && has_comma && has_decimal_comma_ == has_decimal_point_) {
    return Error{Errc::invalid_argument, "\"" + std::string(text) +
                                             "\", which may be a thousand times as much; write "
                                             "it without the comma, or with a decimal point"};
  } else if (is_grouped) {
    decimal = has_decimal_comma_ && !has_decimal_point_ ? ',' : '.';
  } else if (has_comma) {
    decimal = ',';
  }
  const char grouping = decimal == ',' ? '.' : ',';
  const std::size_t end = std::min(text.find(decimal), text.size());
  const std::string_view whole = text.substr(0, end);
  if (whole.find(grouping) != whole.npos && !can_group(whole, grouping)) return wrong;
  std::string plain = without(whole, grouping) + std::string(text.substr(end));
  std::ranges::replace(plain, ',', '.');
  const auto number = plain_number(plain);
  return number ? Result<double>(*number) : wrong;
}

}  // namespace cluster::calls
