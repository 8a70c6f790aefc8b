#include "adapters/import/slurm/slurm_values.hpp"

#include <algorithm>
#include <chrono>

#include "base/task/array_numbers.hpp"
#include "base/task/spec_rules.hpp"
#include "base/text/parse.hpp"

namespace cluster::importing::slurm {
namespace {

constexpr std::int64_t slurm_number_max = 10'000'000;

std::optional<std::int64_t> slurm_number(std::string_view text) {
  const auto number = to_number<std::int64_t>(text);
  return number && *number >= 0 && *number <= slurm_number_max ? number : std::nullopt;
}

std::vector<std::string_view> parts_between(std::string_view text, char separator) {
  std::vector<std::string_view> parts;
  while (true) {
    const std::size_t end = text.find(separator);
    parts.push_back(text.substr(0, end));
    if (end == text.npos) return parts;
    text.remove_prefix(end + 1);
  }
}

}  // namespace

std::optional<Duration> read_time(std::string_view text) {
  if (text == "UNLIMITED" || text == "INFINITE") return Duration();
  const std::size_t dash = text.find('-');
  const bool has_days = dash != text.npos;
  const auto days = has_days ? slurm_number(text.substr(0, dash)) : std::optional<std::int64_t>(0);
  std::vector<std::int64_t> numbers;
  for (const std::string_view part : parts_between(has_days ? text.substr(dash + 1) : text, ':')) {
    const auto number = slurm_number(part);
    if (!number) return std::nullopt;
    numbers.push_back(*number);
  }
  if (!days || numbers.size() > 3) return std::nullopt;
  // Behind days come the hours; otherwise a single number is one of minutes.
  if (!has_days && numbers.size() < 3) numbers.insert(numbers.begin(), 0);
  numbers.resize(3);
  return std::chrono::hours(24 * *days + numbers[0]) + std::chrono::minutes(numbers[1]) +
         std::chrono::seconds(numbers[2]);
}

double read_gpus(std::string_view text) {
  return static_cast<double>(slurm_number(text.substr(text.rfind(':') + 1)).value_or(1));
}

Result<TaskArray> read_array(std::string_view text) {
  TaskArray array;
  const std::size_t percent = std::min(text.find('%'), text.size());
  if (percent < text.size()) {
    const auto at_once = slurm_number(text.substr(percent + 1));
    if (!at_once) return Error{Errc::invalid_argument, "write a number behind %, as in 0-15%4"};
    array.at_once = static_cast<std::uint32_t>(*at_once);
  }
  array.indices = text.substr(0, percent);
  const auto count = count_array(array.indices);
  if (!count) return std::move(count).error();
  if (*count > rules::array_tasks_max) {
    return Error{Errc::invalid_argument,
                 "the most is " + std::to_string(rules::array_tasks_max) + " tasks"};
  }
  array.count = static_cast<std::uint32_t>(*count);
  const auto parts = parts_between(array.indices, ',');
  array.least = array_number(array.indices, 0);
  for (const std::string_view part : parts) {
    array.least = std::min(array.least, array_number(part, 0));
    array.most = std::max(array.most, array_number(part, *count_array(part) - 1));
  }
  if (parts.size() == 1) {
    array.step = array.count > 1 ? array_number(array.indices, 1) - array.least : 1;
  }
  return array;
}

std::optional<std::vector<std::string>> read_dependencies(std::string_view text) {
  std::vector<std::string> jobs;
  if (text.find('?') != text.npos) return std::nullopt;  // One of several is enough.
  for (const std::string_view one : parts_between(text, ',')) {
    const auto words = parts_between(one, ':');
    const bool is_any = words.front() == "afterany";
    const bool is_failed = words.front() == "afternotok";
    const bool is_known =
        is_any || is_failed || words.front() == "afterok" || words.front() == "aftercorr";
    if (!is_known || words.size() < 2) return std::nullopt;
    for (std::size_t i = 1; i < words.size(); ++i) {
      // "12_3" is a task of an array, and the job waits for all of them.
      const std::string id(words[i].substr(0, words[i].find('_')));
      if (!rules::is_id(id)) return std::nullopt;
      jobs.push_back(id + (is_any ? ":ended" : is_failed ? ":failed" : ""));
    }
  }
  return jobs;
}

}  // namespace cluster::importing::slurm
