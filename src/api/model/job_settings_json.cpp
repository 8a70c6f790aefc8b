#include <algorithm>

#include "api/model/job_settings.hpp"
#include "base/field_json.hpp"
#include "base/task/spec_rules.hpp"
#include "base/task/task_settings_fields.hpp"
#include "cluster/text.hpp"

namespace cluster {
namespace {

constexpr Duration job_time_limit = std::chrono::hours(24 * 365);

}  // namespace

std::optional<JobDependency> parse_job_dependency(std::string_view text) {
  const std::size_t colon = text.find(':');
  JobDependency dependency{.job = JobId(std::string(text.substr(0, colon)))};
  if (!rules::is_scoped_id(dependency.job.value())) return std::nullopt;
  if (colon == text.npos) return dependency;
  const auto& words = Words<StageCondition>::all;
  const auto word = std::ranges::find(words, text.substr(colon + 1));
  if (word == words.end()) return std::nullopt;
  dependency.when = static_cast<StageCondition>(word - words.begin());
  if (dependency.when == StageCondition::none_failed)
    return std::nullopt;  // Jobs are never skipped.
  return dependency;
}

const std::vector<std::string>& job_setting_names() {
  static const std::vector<std::string> names = fields::names_of(shape_of<JobSettings>());
  return names;
}

std::string to_json(const JobSettings& settings) { return fields::text_with_newer(settings); }

Result<JobSettings> parse_job_settings(std::string_view json) {
  auto object = fields::parse_object(json, "the job's settings");
  if (!object) return std::move(object).error();
  JobSettings settings;
  fields::Reader reader;
  reader.read(*object, settings);
  if (reader.problem.empty()) return settings;
  return Error{Errc::invalid_argument,
               (reader.place.empty() ? "" : reader.place + ": ") + reader.problem};
}

Result<JobSettings> read_job_settings(std::string_view json) {
  return fields::read_with_newer<JobSettings>(json, "the job's settings");
}

std::string problem_of(const JobSettings& settings) {
  if (!settings.newer.empty()) {
    return "this version does not know " + settings.newer.begin()->first;
  }
  for (const std::string& text : settings.after_jobs) {
    if (parse_job_dependency(text)) continue;
    return "after_jobs has \"" + text.substr(0, 60) +
           "\"; write the id of a job, or \"ID:failed\" or \"ID:ended\"";
  }
  if (settings.job_time_max < Duration::zero() || settings.job_time_max > job_time_limit) {
    return "job_time_max is a time from 0 to 8760h";
  }
  if (settings.abandon_after != Duration::zero() &&
      (settings.abandon_after < std::chrono::seconds(1) ||
       settings.abandon_after > job_time_limit)) {
    return "abandon_after is 0, or a time from 1s to 8760h";
  }
  if (!settings.deadline.empty() && !parse_utc_time(settings.deadline)) {
    return "deadline is \"" + settings.deadline.substr(0, 60) +
           "\"; write a time such as \"2026-01-31T06:00:00Z\"";
  }
  const std::string& url = settings.on_failure;
  if (!url.empty() && !url.starts_with("http://") && !url.starts_with("https://")) {
    return "on_failure is \"" + url.substr(0, 60) +
           "\"; write a URL that begins with http:// or https://";
  }
  return {};
}

}  // namespace cluster
