#include "base/task/array_numbers.hpp"

#include <optional>
#include <string>

#include "base/text/parse.hpp"

namespace cluster {
namespace {

constexpr std::size_t array_parts_max = 1'000;  // Each task looks for its number among them.
constexpr std::uint64_t array_number_max = 999'999'999'999;

struct NumberRange {
  std::uint64_t first = 0, last = 0, step = 1;
  std::uint64_t count() const { return (last - first) / step + 1; }
};

// Reads "7", "1-1000" or "1-1000:2".
std::optional<NumberRange> parse_range(std::string_view text) {
  const auto take_value = [&text](std::uint64_t& number) {
    number = take_number<std::uint64_t>(text).value_or(array_number_max + 1);
    return number <= array_number_max;
  };
  const auto take = [&text](char c) {
    if (!text.starts_with(c)) return false;
    text.remove_prefix(1);
    return true;
  };
  NumberRange range;
  if (!take_value(range.first)) return std::nullopt;
  range.last = range.first;
  if (take('-')) {
    if (!take_value(range.last) || range.last < range.first) return std::nullopt;
    if (take(':') && (!take_value(range.step) || range.step == 0)) return std::nullopt;
  }
  return text.empty() ? std::optional(range) : std::nullopt;
}

// Calls `use` for each part until it returns false.
template <class Use>
void for_each_part(std::string_view array, Use use) {
  while (true) {
    const std::size_t comma = array.find(',');
    if (!use(array.substr(0, comma)) || comma == array.npos) return;
    array.remove_prefix(comma + 1);
  }
}

}  // namespace

Result<std::uint64_t> count_array(std::string_view array) {
  std::uint64_t count = 0;
  std::size_t parts = 0;
  std::string problem;
  for_each_part(array, [&](std::string_view part) {
    const auto range = parse_range(part);
    if (!range) {
      problem = "\"" + std::string(part.substr(0, 60)) +
                "\" is no range of numbers; write \"1-1000\", \"0-90:10\" or \"1,5,10-20\"";
    } else if (++parts > array_parts_max) {
      problem = "it has over " + std::to_string(array_parts_max) + " parts; list them as inputs";
    } else {
      count += range->count();
    }
    return problem.empty();
  });
  if (!problem.empty()) return Error{Errc::invalid_argument, std::move(problem)};
  return count;
}

std::uint64_t array_number(std::string_view array, std::uint64_t index) {
  std::uint64_t number = 0;
  for_each_part(array, [&](std::string_view part) {
    const NumberRange range = parse_range(part).value_or(NumberRange{});
    if (index < range.count()) {
      number = range.first + index * range.step;
      return false;
    }
    index -= range.count();
    return true;
  });
  return number;
}

std::vector<std::uint64_t> array_numbers(std::string_view array, std::size_t count) {
  std::vector<std::uint64_t> numbers;
  for_each_part(array, [&](std::string_view part) {
    const auto range = parse_range(part);
    for (std::uint64_t i = 0; range && i < range->count() && numbers.size() < count; ++i)
      numbers.push_back(range->first + i * range->step);
    return true;
  });
  return numbers;
}

}  // namespace cluster
