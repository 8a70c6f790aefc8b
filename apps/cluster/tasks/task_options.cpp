#include "task_options.hpp"

#include <algorithm>

#include "text.hpp"

namespace cluster::app {

void add_task_name(CliCommand command, std::string& task, const std::string& more) {
  command
      .option("task", task,
              "The task's id, an instance (db.0), or the name of a job or service" + more)
      .not_empty()
      .required()
      .completes({Names::services, Names::jobs, Names::tasks});
}

void add_container(CliCommand command, std::string& container) {
  command.option("-c,--container", container,
                 "One of the task's containers; default: the task's own command");
}

WallTime time_ago(Duration age) {
  if (age == Duration()) return {};
  using std::chrono::milliseconds;
  return std::max(wall_now() - std::chrono::ceil<milliseconds>(age), WallTime(milliseconds(1)));
}

void complain_of_agents(const std::vector<SkippedAgent>& skipped) {
  for (const SkippedAgent& one : skipped) {
    complain("agent " + one.agent + " (" + one.hostname + ") is left out: " + one.problem);
  }
}

}  // namespace cluster::app
