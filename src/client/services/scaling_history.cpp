#include "client/services/scaling_history.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <map>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <utility>

#include "api/rules/scaling_core.hpp"
#include "base/text/json_text.hpp"
#include "base/text/parse.hpp"
#include "client/services/table_text.hpp"
#include "cluster/text.hpp"

namespace cluster::calls {
namespace {

using services::RecordedValues;
// The texts of one line, by name.
struct Moment {
  std::size_t line = 0;
  std::map<std::string, std::string, std::less<>> texts{};
};

constexpr double seconds_max = 253'402'300'799;  // The year 9999.
constexpr std::size_t interval_count_max = 20'000'000;

Error wrong_line(std::size_t line, const std::string& what) {
  return Error{Errc::invalid_argument, fmt::format("line {}: {}", line, what)};
}

std::optional<double> number_in(std::string_view text) {
  const auto value = to_number<double>(text);
  return value && std::isfinite(*value) ? value : std::nullopt;
}

std::optional<WallTime> time_in(std::string_view text) {
  const auto seconds = number_in(text);
  if (!seconds) return parse_utc_time(text);
  if (*seconds < 0 || *seconds > seconds_max) return std::nullopt;
  return WallTime(std::chrono::milliseconds(static_cast<std::int64_t>(*seconds * 1000)));
}

// Returns false if the line is no JSON object.
bool read_object(std::string_view line, Moment& moment) {
  const auto object = json_from<nlohmann::json>(line);
  if (!object.is_object()) return false;
  for (const auto& [name, value] : object.items()) {
    if (value.is_null()) continue;
    moment.texts[name] = value.is_string() ? value.get<std::string>() : printed(value);
  }
  return true;
}

std::string known_columns(const ScalingSettings& settings) {
  std::string names = "time, instances";
  for (const ScalingRule& rule : settings.rules) {
    if (rule.metric != ScalingMetric::schedule) names += ", " + services::name_of(rule);
  }
  return names;
}

Result<RecordedValues> values_of(const Moment& moment, const NumberReader& numbers,
                                 const ScalingSettings& settings) {
  RecordedValues values;
  const auto time = moment.texts.find("time");
  const auto at = time == moment.texts.end() ? std::nullopt : time_in(time->second);
  if (!at) {
    return wrong_line(moment.line,
                      "there is no valid \"time\"; write 2026-03-02T08:00:00Z, or seconds "
                      "since 1970");
  }
  values.at = *at;
  // An empty text is a missing value.
  const auto number = [&](std::string_view name) -> Result<std::optional<double>> {
    const auto found = moment.texts.find(name);
    if (found == moment.texts.end() || found->second.empty()) return std::optional<double>();
    const auto value = numbers.read(found->second);
    if (value) return std::optional(*value);
    return wrong_line(moment.line, std::string(name) + " is " + value.error().context);
  };
  const auto instances = number("instances");
  if (!instances) return instances.error();
  if (*instances) {
    values.instances =
        static_cast<std::uint32_t>(std::clamp<double>(**instances, 0, rules::instances_max));
  }
  for (const ScalingRule& rule : settings.rules) {
    const auto value = number(services::name_of(rule));
    if (!value) return value.error();
    values.values.push_back(*value);
  }
  return values;
}

// Reads the lines of a file.
class RecordedLines {
 public:
  explicit RecordedLines(const ScalingSettings& settings) : settings_(settings) {}

  Result<void> read(std::string_view line, std::size_t number) {
    const std::string_view content = without_spaces(line);
    // Spreadsheets keep empty rows as separators alone.
    if (content.find_first_not_of(",; \t") == content.npos || content.starts_with('#')) return {};
    Moment moment{.line = number};
    if (content.starts_with('{')) {
      if (!read_object(content, moment)) return wrong_line(number, "this is no JSON object");
    } else {
      if (columns_.empty()) return read_columns(line, number);
      // Not of `content`, because the first or last cells may be empty.
      std::vector<std::string> cells = table_cells(line, separator_);
      if (cells.size() != columns_.size()) {
        return wrong_line(number, fmt::format("there are {} values for {} columns", cells.size(),
                                              columns_.size()));
      }
      for (std::size_t i = 0; i < cells.size(); ++i) {
        if (columns_[i] != "time") numbers_.look_at(cells[i]);
        moment.texts[columns_[i]] = std::move(cells[i]);
      }
    }
    moments_.push_back(std::move(moment));
    return {};
  }

  Result<std::vector<RecordedValues>> values() const {
    std::vector<RecordedValues> history;
    for (const Moment& moment : moments_) {
      auto values = values_of(moment, numbers_, settings_);
      if (!values) return std::move(values).error();
      history.push_back(*std::move(values));
    }
    std::ranges::stable_sort(history, {}, &RecordedValues::at);
    return history;
  }

 private:
  Result<void> read_columns(std::string_view line, std::size_t number) {
    separator_ = separator_in(line);
    columns_ = table_cells(line, separator_);
    for (const ScalingRule& rule : settings_.rules) {
      if (rule.metric == ScalingMetric::schedule) continue;
      const std::string name = services::name_of(rule);
      if (std::ranges::find(columns_, name) != columns_.end()) continue;
      return wrong_line(number, fmt::format("there is no column {}; the first line names them: {}",
                                            name, known_columns(settings_)));
    }
    return {};
  }

  const ScalingSettings& settings_;
  char separator_ = ',';
  std::vector<std::string> columns_;
  std::vector<Moment> moments_;
  NumberReader numbers_;
};

}  // namespace

Result<std::vector<RecordedValues>> parse_scaling_history(std::string_view text,
                                                          const ScalingSettings& settings) {
  RecordedLines reader(settings);
  std::size_t number = 0;
  for (const std::string_view line : split(text, "\n")) {
    if (auto read = reader.read(line, ++number); !read) return std::move(read).error();
  }
  auto history = reader.values();
  if (!history) return history;
  if (history->size() < 2 || history->front().at == history->back().at) {
    return Error{Errc::invalid_argument, "there are no values of two different times"};
  }
  const auto span = std::chrono::duration_cast<Duration>(history->back().at - history->front().at);
  if (span / interval_count_max > settings.interval) {
    return Error{Errc::invalid_argument, "the times are too far apart for scaling.interval = " +
                                             to_text(settings.interval)};
  }
  return history;
}

}  // namespace cluster::calls
