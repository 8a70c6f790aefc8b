#include "api/model/job_task_ids.hpp"

#include <algorithm>
#include <string>

#include "base/text/parse.hpp"

namespace cluster {
namespace {

// Removes the last dot and what follows it. Returns the number there, or 0.
std::uint32_t take_last_number(std::string_view& id) {
  const std::size_t dot = id.rfind('.');
  std::string_view last = dot == id.npos ? "" : id.substr(dot + 1);
  id = id.substr(0, dot == id.npos ? 0 : dot);
  return take_number<std::uint32_t>(last).value_or(0);
}

}  // namespace

TaskId task_id_of(const JobSpec& job, const JobRef& ref) {
  // A dot in a stage's name could give two jobs the same id ("a.b" + "c", "a" + "b.c").
  std::string stage = job.stages[ref.stage].name;
  if (stage.find('.') != std::string::npos) {
    std::replace(stage.begin(), stage.end(), '.', '_');
    stage = std::to_string(ref.stage) + "-" + stage;
  }
  return TaskId(job.id.value() + "." + stage + "." + std::to_string(ref.index) + "." +
                std::to_string(ref.attempt));
}

TaskId previous_attempt(const TaskId& task) {
  std::string_view rest = task.value();
  const std::uint32_t attempt = take_last_number(rest);
  return attempt < 2 ? TaskId() : TaskId(std::string(rest) + "." + std::to_string(attempt - 1));
}

JobId job_of_task_id(std::string_view task) {
  for (int part = 0; part < 3; ++part) take_last_number(task);
  return JobId(std::string(task));
}

std::optional<JobRef> parse_task_id(const JobSpec& job, std::string_view task) {
  std::string_view rest = task;
  JobRef ref{.job = job.id};
  ref.attempt = take_last_number(rest);
  ref.index = take_last_number(rest);
  for (ref.stage = 0; ref.stage < job.stages.size(); ++ref.stage) {
    const StageSpec& stage = job.stages[ref.stage];
    const bool may_match = rest.ends_with(stage.name) || stage.name.find('.') != std::string::npos;
    if (may_match && ref.index < stage.instances && task_id_of(job, ref).value() == task)
      return ref;
  }
  return std::nullopt;
}

}  // namespace cluster
