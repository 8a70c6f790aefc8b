#include "node/gateway/web/lists/selection.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <array>

#include "base/text/parse.hpp"

namespace cluster::gateway {
namespace {

constexpr std::array<char, 256> small_letters = [] {
  std::array<char, 256> all{};
  for (std::size_t i = 0; i < all.size(); ++i) {
    all[i] = static_cast<char>(i >= 'A' && i <= 'Z' ? i - 'A' + 'a' : i);
  }
  return all;
}();

char small(char c) { return small_letters[static_cast<unsigned char>(c)]; }

Error wrong(std::string what) { return {Errc::invalid_argument, std::move(what)}; }

std::optional<std::size_t> column_named(const std::vector<std::string_view>& columns,
                                        std::string_view name) {
  const auto found = std::ranges::find(columns, name);
  if (found == columns.end()) return std::nullopt;
  return static_cast<std::size_t>(found - columns.begin());
}

Error no_column(std::string_view name, const std::vector<std::string_view>& columns) {
  return wrong(
      fmt::format("this list has no field '{}'; it has {}", name, fmt::join(columns, ", ")));
}

Result<std::size_t> number_in(const std::string& name, const std::string& text, std::size_t most) {
  const auto number = to_number<std::size_t>(text);
  if (!number || *number > most) {
    return wrong(name + " is a number from 0 to " + std::to_string(most) + ", not '" + text + "'");
  }
  return *number;
}

}  // namespace

Result<Selection> read_selection(const std::map<std::string, std::string>& parameters,
                                 const std::vector<std::string_view>& columns) {
  Selection wanted;
  for (const auto& [name, value] : parameters) {
    if (name == "search") {
      for (char c : value) wanted.search += small(c);
    } else if (name == "order") {
      if (value != "asc" && value != "desc") return wrong("order is asc or desc");
      wanted.is_descending = value == "desc";
    } else if (name == "offset" || name == "limit") {
      const bool is_limit = name == "limit";
      auto number = number_in(name, value, is_limit ? selection_limit_max : 1'000'000'000);
      if (!number) return std::move(number).error();
      (is_limit ? wanted.limit : wanted.offset) = *number;
    } else if (name == "sort") {
      wanted.order = column_named(columns, value);
      if (!wanted.order) return no_column(value, columns);
    } else if (name == "fields") {
      wanted.fields = split<std::string>(value, ",");
      for (const std::string& field : wanted.fields) {
        if (!column_named(columns, field)) return no_column(field, columns);
      }
    } else if (!name.starts_with('_')) {  // Clients add these to bypass caches.
      const auto column = column_named(columns, name);
      if (!column) return no_column(name, columns);
      wanted.filters.push_back({.column = *column, .values = split<std::string>(value, ",")});
    }
  }
  return wanted;
}

bool contains_text(std::string_view text, std::string_view wanted) {
  if (wanted.empty()) return true;
  if (text.size() < wanted.size()) return false;
  const std::size_t last = text.size() - wanted.size();
  for (std::size_t at = 0; at <= last; ++at) {
    if (small(text[at]) != wanted.front()) continue;
    std::size_t same = 1;
    while (same < wanted.size() && small(text[at + same]) == wanted[same]) ++same;
    if (same == wanted.size()) return true;
  }
  return false;
}

bool is_equal(const FieldValue& value, const std::string& wanted) {
  if (const auto* text = std::get_if<std::string_view>(&value)) return *text == wanted;
  const auto* number = std::get_if<double>(&value);
  if (number == nullptr) return wanted.empty();
  return to_number<double>(wanted) == *number;
}

bool comes_before(const FieldValue& a, const FieldValue& b, bool is_descending) {
  const bool has_a = !std::holds_alternative<std::monostate>(a);
  const bool has_b = !std::holds_alternative<std::monostate>(b);
  if (!has_a || !has_b) return has_a && !has_b;
  return is_descending ? b < a : a < b;
}

}  // namespace cluster::gateway
