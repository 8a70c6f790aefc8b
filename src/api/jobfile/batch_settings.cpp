#include "api/jobfile/batch_settings.hpp"

#include <algorithm>
#include <string_view>
#include <utility>

#include "api/calendar/deadline.hpp"
#include "api/model/failure_hook.hpp"
#include "base/task/array_numbers.hpp"
#include "cluster/text.hpp"

namespace cluster::jobfile {
namespace {

Error wrong_setting(std::string what) { return {Errc::invalid_argument, std::move(what)}; }

// True for text that is a URL, or was meant as one.
bool is_url(std::string_view text) {
  const std::size_t scheme = text.find("://");
  return scheme != text.npos && std::ranges::all_of(text.substr(0, scheme), [](char c) {
           return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
         });
}

}  // namespace

Result<std::uint32_t> count_inputs(const TaskSettings& settings) {
  if (settings.array.empty()) return static_cast<std::uint32_t>(settings.inputs.size());
  if (!settings.inputs.empty()) return wrong_setting("inputs and array are both set; choose one");
  const auto count = count_array(settings.array);
  if (!count) return wrong_setting("array: " + count.error().context);
  return static_cast<std::uint32_t>(*count);
}

Result<void> set_settings(JobSpec& job, JobSettings settings, const std::string& time_zone,
                          WallTime now) {
  if (!settings.deadline.empty()) {
    auto deadline = schedules::resolve_deadline(settings.deadline, time_zone, now);
    if (!deadline) return std::move(deadline).error();
    settings.deadline = *std::move(deadline);
    if (parse_utc_time(settings.deadline) <= now) {
      return wrong_setting("deadline was at " + settings.deadline + "; write a later time");
    }
  }
  if (!settings.on_failure.empty() && !is_url(settings.on_failure)) {
    if (std::ranges::find(job.stages, failure_hook_stage, &StageSpec::name) != job.stages.end()) {
      return wrong_setting(
          "on_failure makes a stage named on-failure, but there is one; give that another name");
    }
    job.stages.push_back(failure_hook_of(job, std::exchange(settings.on_failure, "")));
  }
  if (auto problem = problem_of(settings); !problem.empty()) {
    return wrong_setting(std::move(problem));
  }
  job.settings = std::move(settings);
  return {};
}

}  // namespace cluster::jobfile
