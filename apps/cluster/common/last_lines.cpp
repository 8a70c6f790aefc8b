#include "last_lines.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "json.hpp"
#include "text.hpp"

namespace cluster::app {

std::string failure_heading(const TaskInfo& task) {
  const std::string& how = task.message.empty() ? task.reason : task.message;
  return fmt::format("{}{} {} {} ago{}", task.id,
                     task.input.empty() ? "" : " (input " + dump_json(Json(task.input)) + ")",
                     task.state == TaskState::killed ? "was killed" : "failed",
                     age_text(std::max<Duration>(wall_now() - task.updated_at, Duration())),
                     how.empty() ? "" : ": " + terminal_line(how));
}

void print_failures(const Client& client, const std::string& name, std::FILE* to) {
  std::fflush(stdout);
  const auto failures = client.job_api().failures(name).get();
  if (!failures) return;
  for (const FailedTask& failure : *failures) {
    std::string text = failure_heading(failure.task) + "\n";
    for (const std::string& line : failure.standard_output) text += "  | " + line + "\n";
    for (const std::string& line : failure.standard_error) text += "  | " + line + "\n";
    if (!failure.problem.empty()) text += "  cannot show its output: " + failure.problem + "\n";
    std::fputs(for_terminal(text).c_str(), to);
  }
}

}  // namespace cluster::app
