#include "cluster/setting_text.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

#include "api/jobfile/job_defaults.hpp"
#include "api/jobfile/job_file.hpp"
#include "api/jobfile/volume_targets.hpp"
#include "api/model/uploads.hpp"
#include "base/task/task_settings_json.hpp"
#include "base/text/json_text.hpp"
#include "base/text/parse.hpp"

namespace cluster {
namespace {

using SettingValue = nlohmann::json;

SettingValue value_of_option(const std::string& text) {
  SettingValue value = json_from<SettingValue>(text);
  if (value.is_discarded() && (text.starts_with('[') || text.starts_with('{'))) {
    value = json_from<SettingValue>(jobfile::json_of_value(text));
  }
  return value.is_discarded() ? SettingValue(text) : value;
}

// Returns the value at "network.ports", and makes the objects around it if necessary. Null if
// something else than an object is in the way.
SettingValue* place_in(SettingValue& root, std::string_view path) {
  SettingValue* at = &root;
  for (const std::string& key : split<std::string>(path, ".")) {
    if (!at->is_null() && !at->is_object()) return nullptr;
    at = &(*at)[key];
  }
  return at;
}

// These return what is wrong, or "". They read after each setting, so an error names the right one.
std::string add_job_setting(const SettingText& given, SettingValue& object, JobSettings& settings) {
  SettingValue& place = object[given.key];
  if (given.is_item && (place.is_null() || place.is_array())) {
    place.push_back(value_of_option(given.value));
  } else {
    place = value_of_option(given.value);
  }
  auto read = parse_job_settings(printed(object));
  if (!read) return read.error().context;
  settings = *std::move(read);
  return {};
}

std::string add_task_setting(const SettingText& given, SettingValue& object,
                             TaskSettings& settings) {
  constexpr int levels_max = 16;
  if (std::ranges::count(given.key, '.') > levels_max) return "no setting has so many levels";
  SettingValue* place = place_in(object, given.key);
  if (place == nullptr || (given.is_item && !place->is_null() && !place->is_array())) {
    return "another option gives " + given.key + " a value of another kind";
  }
  if (given.is_item) {
    place->push_back(value_of_option(given.value));
  } else {
    *place = value_of_option(given.value);
  }
  ReadSettings read = read_settings(printed(object));
  settings = std::move(read.settings);
  return read.problem.empty() || read.place.empty() ? read.problem
                                                    : read.place + ": " + read.problem;
}

}  // namespace

Result<ParsedSettings> parse_setting_texts(const std::vector<SettingText>& texts) {
  ParsedSettings parsed;
  SettingValue task = SettingValue::object();
  SettingValue job = SettingValue::object();
  for (const SettingText& given : texts) {
    const bool is_of_job =
        std::ranges::binary_search(job_setting_names(), given.key.substr(0, given.key.find('.')));
    const std::string problem = is_of_job ? add_job_setting(given, job, parsed.job)
                                          : add_task_setting(given, task, parsed.task);
    if (problem.empty()) continue;
    const std::string origin = given.origin.empty() ? given.key + "=" + given.value : given.origin;
    return Error{Errc::invalid_argument, fmt::format("{}: {}", origin, problem)};
  }
  const bool names_mode = task.contains("network") && task["network"].contains("mode");
  if (!names_mode) jobfile::choose_network(parsed.task);
  const std::string misplaced = jobfile::resolve_volume_targets(parsed.task);
  std::string problem = jobfile::problem_before_admission(parsed.task, names_mode);
  if (problem.empty()) problem = misplaced;
  if (!problem.empty()) return Error{Errc::invalid_argument, std::move(problem)};
  return parsed;
}

std::string sandbox_path(const Upload& upload) {
  const std::string path = path_of(upload);
  return path.empty() ? "." : path;
}

}  // namespace cluster
