// Reads the records whose released formats store a sentence instead of a typed reason. The words
// that it looks for are therefore part of those formats.
#include "base/reasons/sentence_parts.hpp"
#include "base/reasons/sentences.hpp"
#include "cluster/client/service_history.hpp"
#include "cluster/task.hpp"

namespace cluster::reasons {

using namespace parts;

TypedReason of_status(Text word, Text message) {
  Name kind{word};
  std::map<std::string, std::string> values;
  if (word == launch_failed.name) {
    if (TypedReason program = of_program(message); !program.empty()) return program;
    if (message.ends_with("No such file or directory")) kind = file_not_found;
  }
  if (message.starts_with("waits for its executor")) return make(executor_starting);
  if (word.empty() && message.starts_with("restarted, ")) kind = restarted;
  if (message.starts_with("the container ")) values["container"] = after(message, "container ");
  if (word == disk_limit.name) values["volume"] = after(message, "volume ");
  if (kind.name == restarting.name || kind.name == restarted.name)
    values["restarts"] = number_after(message, " restart ");
  if (has(message, "check failed")) {
    if (word.empty() || word == "unhealthy") kind = check_failed;
    const std::string failures = number_after(message, "check failed ");
    values["check"] = has(message, "liveness check failed") ? "liveness" : "readiness";
    if (message.starts_with("its container "))
      values["container"] = after(message, "container ", "'");
    values["failures"] = failures.empty() ? "1" : failures;
    values["exit_code"] = number_after(message, "code ");
  }
  if (word == restarting.name) {
    values["exit_code"] = number_after(message, "exited with code ");
    values["signal"] = number_after(message, "signal ");
  }
  return kind.name.empty() ? TypedReason() : make(kind, std::move(values));
}

std::string before_restart(Text message) {
  const std::size_t end = message.rfind("; restart ");
  return std::string(message.substr(0, end == Text::npos ? 0 : end));
}

bool is_about_volume(Text message) { return has(message, "volume "); }

bool is_pause_of_schedule(Text message) { return message.starts_with("paused"); }

ScalingCause cause_of_scaling(const ScalingDecision& decision) {
  if (decision.cause != ScalingCause::other) return decision.cause;
  for (const ScalingCause cause : {ScalingCause::rollback, ScalingCause::project_stop,
                                   ScalingCause::shutdown, ScalingCause::dependency_update}) {
    if (decision.why.ends_with(ending_for(cause))) return cause;
  }
  return ScalingCause::other;
}

Text ending_for(ScalingCause cause) {
  switch (cause) {
    case ScalingCause::rollback: return " is rolled back";
    case ScalingCause::project_stop: return " until the project starts";
    case ScalingCause::shutdown: return " for a shutdown";
    case ScalingCause::dependency_update: return " until its dependencies are updated";
    case ScalingCause::other: break;
  }
  return {};
}

bool is_scaling_by_deployment(Text why) { return why.starts_with("deployed by "); }

bool is_start_without_data(Text note) {
  return note.starts_with("it was replaced by an empty") || note.starts_with("its data was left");
}

bool is_backup_without_room(Text problem, Text agent) {
  return problem.starts_with("on agent " + std::string(agent) + ": not enough free space");
}

}  // namespace cluster::reasons

cluster::TypedReason cluster::TaskStatus::detail() const {
  return reasons::of_status(reason, message);
}
