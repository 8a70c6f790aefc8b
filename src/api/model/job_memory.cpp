#include "api/model/job_memory.hpp"

#include <algorithm>
#include <string>

#include "api/model/job.hpp"

namespace cluster {
namespace {

// These are no results of `sizeof`, because masters of all builds must agree.
constexpr std::int64_t stage_memory = 2000;
constexpr std::int64_t task_memory = 200;
constexpr std::int64_t failure_memory = 2000;  // The task's record stays in the history.
constexpr std::int64_t text_memory = 32;
constexpr std::int64_t struct_memory = 128;
constexpr std::int64_t tasks_stored_together = 256;  // See `JobTasks`.

std::int64_t memory_of_command(const Command& command) {
  std::int64_t bytes = struct_memory + std::ssize(command.shell);
  for (const std::string& word : command.argv) bytes += text_memory + std::ssize(word);
  for (const auto& [name, value] : command.environment)
    bytes += 3 * text_memory + std::ssize(name) + std::ssize(value);
  return bytes;
}

// The JSON covers every setting, also those of newer versions, and is a part of the state's digest.
std::int64_t memory_of_settings(const TaskSettings& settings) {
  const std::string json = to_json(settings);
  return std::ssize(json) + std::ranges::count(json, '"') / 2 * text_memory +
         std::ranges::count(json, '{') * struct_memory;
}

bool has_fixed_tasks(const JobSpec& job, const StageSpec& stage) {
  return job.kind == JobKind::batch && !is_array(stage);
}

}  // namespace

std::int64_t memory_of_job(const JobSpec& job) {
  std::int64_t bytes = std::ssize(job.settings.on_failure);
  for (const std::string& other : job.settings.after_jobs) bytes += text_memory + std::ssize(other);
  const TaskSettings* last = nullptr;
  std::int64_t settings_bytes = 0;
  for (const StageSpec& stage : job.stages) {
    if (last == nullptr || *last != stage.settings)
      settings_bytes = memory_of_settings(stage.settings);
    last = &stage.settings;
    bytes += stage_memory + settings_bytes + memory_of_command(stage.command);
    for (const Command& command : stage.commands) bytes += memory_of_command(command);
    for (const std::string& name : stage.after) bytes += text_memory + std::ssize(name);
    if (has_fixed_tasks(job, stage)) bytes += task_memory * stage.instances;
  }
  return bytes;
}

std::int64_t memory_of_job(const JobRecord& job) {
  std::int64_t bytes = memory_of_job(job.spec) + failure_memory * std::ssize(job.failures);
  for (std::size_t i = 0; i < job.tasks.size(); ++i) {
    const StageSpec& stage = job.spec.stages[i];
    std::int64_t distinct =
        0;  // Each of these tasks prevents its neighbours from sharing a record.
    job.tasks[i].for_each_run([&](std::size_t, std::size_t run, const JobTask& task) {
      const auto count = static_cast<std::int64_t>(run);
      const auto result = static_cast<std::int64_t>(task.output->result.size());
      const bool has_files = task.attempt > 0 && !stage.settings.outputs.empty();
      if (!task.task.empty() || task.attempt > 1 || result > 0 || has_files) distinct += count;
      bytes += count * result;
    });
    if (has_fixed_tasks(job.spec, stage)) continue;
    const auto all = static_cast<std::int64_t>(job.tasks[i].size());
    bytes += task_memory * std::min(all, distinct * tasks_stored_together);
  }
  return bytes;
}

}  // namespace cluster
