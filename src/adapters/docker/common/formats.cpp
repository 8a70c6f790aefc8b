#include "adapters/docker/common/formats.hpp"

#include <algorithm>
#include <cctype>
#include <chrono>
#include <cmath>

#include "base/text/lower_case.hpp"
#include "base/text/parse.hpp"
#include "cluster/text.hpp"

namespace cluster::docker {
namespace {

Result<void> normalize_boolean_filter(const std::string& key, std::vector<std::string>& values) {
  for (std::string& value : values) {
    value = value == "1" ? "true" : value == "0" ? "false" : lower_case(value);
    if ((value != "true" && value != "false") || value != values.front())
      return Error{Errc::invalid_argument,
                   "invalid filter '" + key + "=" + value + "'; write either true or false"};
  }
  return {};
}

}  // namespace

bool is_object_name(std::string_view name) {
  const auto is_letter = [](char c) { return std::isalnum(static_cast<unsigned char>(c)) != 0; };
  return !name.empty() && name.size() <= 200 && is_letter(name.front()) &&
         std::ranges::all_of(
             name, [&](char c) { return is_letter(c) || c == '_' || c == '.' || c == '-'; });
}

bool is_network_name(std::string name) {
  std::ranges::replace(name, ' ', '_');
  return is_object_name(name);
}

std::string time_text(WallTime time) {
  std::string text = utc_text(time);
  return text.empty() ? "0001-01-01T00:00:00Z" : text.insert(text.size() - 1, "000000");
}

Result<WallTime> parse_time(std::string_view text, WallTime now) {
  if (text.empty()) return WallTime();
  if (const auto seconds = to_number<double>(text); seconds && std::abs(*seconds) < 1e11)
    return WallTime(std::chrono::milliseconds(std::llround(std::max(*seconds, 0.0) * 1000)));
  if (const auto time = parse_utc_time(text)) return *time;
  if (const auto age = parse_duration(text))
    return now - std::chrono::floor<WallTime::duration>(*age);
  return Error{Errc::invalid_argument,
               "invalid time '" + std::string(text) + "'; write seconds since 1970"};
}

std::string query_text(const Query& query, const std::string& name) {
  const auto found = query.find(name);
  return found == query.end() ? "" : found->second;
}

bool query_flag(const Query& query, const std::string& name) {
  const std::string text = lower_case(query_text(query, name));
  return !text.empty() && text != "0" && text != "no" && text != "false" && text != "none";
}

Result<Filters> Filters::parse(const Query& query, std::initializer_list<std::string_view> known) {
  const Error malformed{Errc::invalid_argument, R"(invalid filter; write {"label":["a=b"]})"};
  const std::string text = query_text(query, "filters");
  const auto json = parse_json(text.empty() ? "null" : text);
  if (!json || !(json->is_object() || json->is_null())) return malformed;
  Filters filters;
  for (const auto& [key, values] : json->items()) {
    if (std::ranges::count(known, key) == 0)
      return Error{Errc::invalid_argument, "invalid filter '" + key + "'"};
    if (!values.is_structured() && !values.is_null()) return malformed;
    for (const auto& [name, value] : values.items()) {
      if (values.is_array() ? !value.is_string() : !value.is_boolean()) return malformed;
      filters.values_[key].push_back(values.is_array() ? value.get<std::string>() : name);
    }
  }
  for (const char* key : {"all", "dangling", "is-task"}) {
    if (auto valid = normalize_boolean_filter(key, filters.values_[key]); !valid)
      return valid.error();
  }
  return filters;
}

const std::vector<std::string>& Filters::values(std::string_view key) const {
  static const std::vector<std::string> none;
  const auto found = values_.find(key);
  return found == values_.end() ? none : found->second;
}

bool Filters::any(std::string_view key, const std::function<bool(const std::string&)>& fits) const {
  return values(key).empty() || std::ranges::any_of(values(key), fits);
}

bool Filters::equals(std::string_view key, std::string_view text) const {
  return any(key, [&](const std::string& value) { return text == value; });
}

bool Filters::is_prefix_of(std::string_view key, std::string_view text) const {
  return any(key, [&](const std::string& value) { return text.starts_with(value); });
}

bool Filters::match_labels(const Labels& labels) const {
  const auto fits = [&](const std::string& wanted) {
    const std::size_t sign = wanted.find('=');
    const auto found = labels.find(wanted.substr(0, sign));
    return found != labels.end() &&
           (sign == wanted.npos || found->second == wanted.substr(sign + 1));
  };
  return std::ranges::all_of(values("label"), fits) && std::ranges::none_of(values("label!"), fits);
}

Result<WallTime> Filters::until(WallTime now) const {
  WallTime earliest = WallTime::max();
  for (const std::string& value : values("until")) {
    const auto time = parse_time(value, now);
    if (!time) return time.error();
    earliest = std::min(earliest, *time);
  }
  return earliest;
}

std::string stream_frame(bool is_error, std::string_view data) {
  std::string frame{is_error ? '\2' : '\1', 0, 0, 0};
  for (int shift = 24; shift >= 0; shift -= 8) frame += static_cast<char>(data.size() >> shift);
  return frame.append(data);
}

Result<LogsOptions> parse_log_query(const Query& query, WallTime now) {
  const auto since = parse_time(query_text(query, "since"), now);
  if (!since) return since.error();
  LogsOptions options{.follow = query_flag(query, "follow"),
                      .standard_output = query_flag(query, "stdout"),
                      .standard_error = query_flag(query, "stderr"),
                      .since = *since,
                      .timestamps = query_flag(query, "timestamps")};
  if (!options.standard_output && !options.standard_error)
    return Error{Errc::invalid_argument, "Bad parameters: you must choose at least one stream"};
  // Docker takes everything but a number for "all".
  if (const auto tail = parse_whole_number(query_text(query, "tail"), 0, UINT32_MAX))
    options.tail = static_cast<std::uint32_t>(*tail);
  return options;
}

}  // namespace cluster::docker
