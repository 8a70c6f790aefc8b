// Rules for the settings of stages of batches, and for the files that tasks leave to each other.
#include "base/task/array_numbers.hpp"
#include "base/task/retry_rules.hpp"
#include "base/task/setting_checks.hpp"
#include "base/task/spec_rules.hpp"

namespace cluster::rules {
namespace {

std::string problem_of_files(const std::string& place, const std::string& path) {
  const bool is_below = !path.empty() && !path.starts_with('/') && !has_step_up(path);
  return is_below ? ""
                  : place + " is " + quoted_setting(path) +
                        "; write a path below the task's sandbox: \"data\"";
}

std::string problem_of_source(const std::string& place, const StageFiles& files) {
  if (auto problem = problem_of_scoped_id(place + ".task", files.task); !problem.empty())
    return problem;
  return problem_of_files(place + ".path", files.path);
}

std::string problem_of_upload(const std::string& place, const Upload& upload) {
  if (upload.source.empty()) return place + ".source is empty; name a file or a directory";
  const bool is_digest = upload.digest.size() == 64 &&
                         upload.digest.find_first_not_of("0123456789abcdef") == std::string::npos;
  if (!upload.digest.empty() && !is_digest)
    return place + ".digest is set by the client; leave it out";
  return upload.path.empty() ? "" : problem_of_files(place + ".path", upload.path);
}

std::string problem_of_results(const std::string& place, const StageResults& results) {
  return problem_of_id(place + ".stage", results.stage);
}

std::string problem_of_array(const TaskSettings& settings) {
  if (settings.array.empty()) return {};
  if (!settings.inputs.empty()) return "array and inputs are set; use one of them";
  const auto count = count_array(settings.array);
  if (!count) return "array: " + count.error().context;
  return *count <= array_tasks_max ? ""
                                   : "array has " + std::to_string(*count) +
                                         " numbers; the most is " + std::to_string(array_tasks_max);
}

}  // namespace

std::string problem_of_batch_settings(const TaskSettings& settings) {
  auto problem = problem_of_items("outputs", settings.outputs, problem_of_files);
  if (problem.empty()) {
    problem = problem_of_items("files_from", settings.files_from, problem_of_source);
  }
  if (problem.empty()) problem = problem_of_items("uploads", settings.uploads, problem_of_upload);
  if (problem.empty())
    problem = problem_of_items("results_from", settings.results_from, problem_of_results);
  if (problem.empty()) problem = problem_of_array(settings);
  for (const std::string& rule : settings.retry_on) {
    if (problem.empty()) problem = problem_of_retry_rule(rule);
  }
  if (!problem.empty()) return problem;
  if (settings.retry_delay_max > Duration::zero() && settings.retry_delay == Duration::zero()) {
    return "retry_delay_max is set without retry_delay, the first pause";
  }
  return {};
}

}  // namespace cluster::rules
