// The part of a list that a URL asks for: search, filters, order and page. Pure.
//
//   ?search=web&state=running,killing&sort=launched&order=desc&offset=100&limit=50&fields=id,state
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <numeric>
#include <optional>
#include <ranges>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "cluster/result.hpp"

namespace cluster::gateway {

// A value of a row, as search and order see it.
using FieldValue = std::variant<std::monostate, std::string_view, double>;

struct Selection {
  struct Filter {
    std::size_t column = 0;
    std::vector<std::string> values{};  // One of them.
  };
  std::string search{};  // In small letters. Empty: every row.
  std::vector<Filter> filters{};
  std::optional<std::size_t> order{};  // The column to sort by. None: the rows keep their order.
  bool is_descending = false;
  std::size_t offset = 0;
  std::size_t limit = 100;
  std::vector<std::string> fields{};  // Only these are wanted. Empty: all.

  bool takes_every_row() const { return search.empty() && filters.empty(); }
  // True if the page consists of the first rows of the list.
  bool takes_first_rows() const { return takes_every_row() && !order && !is_descending; }
};

inline constexpr std::size_t selection_limit_max = 20'000;

// Fails with `invalid_argument` if a column or number is none.
Result<Selection> read_selection(const std::map<std::string, std::string>& parameters,
                                 const std::vector<std::string_view>& columns);

// `wanted` must be in small letters.
bool contains_text(std::string_view text, std::string_view wanted);
bool is_equal(const FieldValue&, const std::string& wanted);
// Rows without a value come last.
bool comes_before(const FieldValue&, const FieldValue&, bool is_descending);

struct ChosenRows {
  std::size_t matched = 0;
  std::vector<std::uint32_t> page;  // The indexes of the rows.
};

// `read(row, column)` returns the value of a field, and `contains(row)` whether the search finds
// the row.
template <class Read, class Contains>
ChosenRows choose_rows(const Selection& wanted, std::size_t rows, Read read, Contains contains) {
  const auto is_found = [&](std::uint32_t row) {
    for (const Selection::Filter& filter : wanted.filters) {
      const FieldValue value = read(row, filter.column);
      const auto is_value = [&](const std::string& one) { return is_equal(value, one); };
      if (!std::ranges::any_of(filter.values, is_value)) return false;
    }
    return wanted.search.empty() || contains(row);
  };
  ChosenRows chosen;
  std::vector<std::uint32_t>& found = chosen.page;
  if (wanted.takes_every_row()) {
    found.resize(rows);
    std::iota(found.begin(), found.end(), std::uint32_t{0});
  } else {
    for (std::uint32_t row = 0; row < rows; ++row) {
      if (is_found(row)) found.push_back(row);
    }
  }
  chosen.matched = found.size();
  const std::size_t begin = std::min(wanted.offset, found.size());
  const std::size_t end = begin + std::min(wanted.limit, found.size() - begin);
  if (wanted.order) {
    std::vector<std::pair<FieldValue, std::uint32_t>> keys;
    keys.reserve(found.size());
    for (std::uint32_t row : found) keys.emplace_back(read(row, *wanted.order), row);
    const auto middle = keys.begin() + static_cast<std::ptrdiff_t>(end);
    std::partial_sort(keys.begin(), middle, keys.end(), [&](const auto& a, const auto& b) {
      if (comes_before(a.first, b.first, wanted.is_descending)) return true;
      return !comes_before(b.first, a.first, wanted.is_descending) && a.second < b.second;
    });
    for (std::size_t i = begin; i < end; ++i) found[i] = keys[i].second;
  } else if (wanted.is_descending) {
    std::ranges::reverse(found);
  }
  found.resize(end);
  found.erase(found.begin(), found.begin() + static_cast<std::ptrdiff_t>(begin));
  return chosen;
}

// Searches all columns.
template <class Read>
ChosenRows choose_rows(const Selection& wanted, std::size_t rows, std::size_t columns, Read read) {
  return choose_rows(wanted, rows, read, [&](std::uint32_t row) {
    for (std::size_t column = 0; column < columns; ++column) {
      const FieldValue value = read(row, column);
      const auto* text = std::get_if<std::string_view>(&value);
      if (text != nullptr && contains_text(*text, wanted.search)) return true;
    }
    return false;
  });
}

}  // namespace cluster::gateway
