#include "api/rules/stage_needs.hpp"

#include <algorithm>

namespace cluster::jobs {

std::vector<std::string> needs_of_stage(const JobSpec& job, std::size_t number) {
  const StageSpec& stage = job.stages[number];
  TaskSettings settings = without_job_settings(stage.settings);
  const bool gets_files =
      !stage.after.empty() && std::ranges::any_of(job.stages, [&](const StageSpec& other) {
        return !other.settings.outputs.empty() && std::ranges::count(stage.after, other.name) > 0;
      });
  if (gets_files) settings.files_from.emplace_back();
  settings.await_reader = false;  // Other agents run the task without it; readers notice gaps.
  return needs_of(settings);
}

}  // namespace cluster::jobs
