#include "base/reasons/sentences.hpp"

#include <algorithm>
#include <utility>

#include "cluster/client/plans.hpp"
#include "cluster/client/service_history.hpp"
#include "cluster/task.hpp"

namespace cluster::reasons {
namespace {

using Text = std::string_view;

bool has(Text text, Text words) { return text.find(words) != Text::npos; }

// Returns what follows `words`, up to one of the characters in `ends`.
std::string after(Text text, Text words, Text ends = " ,:;") {
  if (!has(text, words)) return {};
  text.remove_prefix(text.find(words) + words.size());
  return std::string(text.substr(0, text.find_first_of(ends)));
}

std::string number_after(Text text, Text words) {
  const std::string word = after(text, words);
  return word.substr(0, word.find_first_not_of("0123456789"));
}

TypedReason make(Name kind, std::map<std::string, std::string> values = {}) {
  std::erase_if(values, [](const auto& value) { return value.second.empty(); });
  return {std::string(kind.name), std::move(values)};
}

// "could not run 'PROGRAM': ERROR"
TypedReason of_program(Text message) {
  constexpr Text opening = "could not run '";
  if (!has(message, opening)) return {};
  message.remove_prefix(message.find(opening) + opening.size());
  const std::size_t end = std::min(message.rfind("': "), message.size());
  const Text error = message.substr(std::min(end + 3, message.size()));
  return make(error.starts_with("No such file")        ? program_not_found
              : error.starts_with("Permission denied") ? program_not_executable
                                                       : program_not_started,
              {{"program", std::string(message.substr(0, end))}, {"error", std::string(error)}});
}

}  // namespace

TypedReason of_error(const Error& error) {
  if (!error.reason.empty()) return error.reason;
  const Text text = error.context;
  switch (error.code) {
    case Errc::permission:
      if (has(text, "cannot ask the leading master")) return make(permission_unknown);
      if (text.ends_with("its key was replaced; read its file again"))
        return make(task_token_stale);
      if (has(text, "this is no token of") || has(text, "the token is not known") ||
          (has(text, "the token ") && text.ends_with(" has expired")))
        return make(invalid_token);
      if (!has(text, "the right \"")) return {};
      return make(missing_right, {{"right", after(text, "the right \"", "\"")}});
    case Errc::unsupported:
      if (text.starts_with("the cluster's state can't hold this yet")) return make(format_too_old);
      return {};
    case Errc::too_large:
      if (!text.starts_with("an entry of ")) return {};
      return make(entry_too_large, {{"size", number_after(text, "entry of ")},
                                    {"limit", number_after(text, "limit of ")}});
    case Errc::invalid_argument: return {};  // It may quote any text of the user.
    default:
      if (text.ends_with("the task's files are not kept any more")) return make(outputs_removed);
      return has(text, "closed the session") ? make(session_closed) : TypedReason();
  }
}

Error denial_error(std::string denial) {
  Error error{Errc::permission, std::move(denial)};
  error.reason = of_error(error);
  return error;
}

TypedReason of_waiting_task(Text why) {
  constexpr std::pair<Text, Name> marks[] = {
      {"waits for stage ", stage_pending},
      {"waits for an agent with ", feature_missing},
      {"its placement rules allow no agent: ", placement_forbidden},
      {"; the largest agent has ", no_agent_fits},
      {"no agent has that much", no_free_resources},
      {" would exceed its limit of ", quota_exceeded},
      {"several agents have a volume ", volumes_scattered},
      {"; restore a backup of one into ", volumes_scattered}};
  if (why.starts_with("starts again in ")) {
    return make(restart_delay,
                {{"seconds", after(why, "again in ")}, {"end", after(why, " s after ", "")}});
  }
  for (const auto& [words, kind] : marks) {
    if (has(why, words)) return make(kind);
  }
  return {};
}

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

TypedReason of_exec_end(Text problem) {
  return problem.ends_with("has ended") ? make(task_ended) : of_program(problem);
}

std::string without_advice(Text denial) {
  return std::string(denial.substr(0, denial.find("; an admin can give it")));
}

std::string with_project_option(std::string denial, Text option) {
  constexpr Text own = "which `--project";
  if (const std::size_t at = denial.find(own); at != Text::npos)
    denial.replace(at, own.size(), "which `" + std::string(option));
  return denial;
}

std::string before_restart(Text message) {
  const std::size_t end = message.rfind("; restart ");
  return std::string(message.substr(0, end == Text::npos ? 0 : end));
}

bool is_about_filtered_offers(Text why) { return has(why, "filtered"); }

bool is_about_volume(Text message) { return has(message, "volume "); }

bool is_pause_of_schedule(Text message) { return message.starts_with("paused"); }

void complete_plan(ChangePlan& plan) {
  const std::size_t end = plan.summary.find(". If forced, ");
  if (!plan.lookup_problem.empty() || !plan.image_digests.empty() || !plan.refusal.empty()) return;
  if (end != Text::npos) plan.refusal = plan.summary.substr(0, end);
  constexpr Text opening = "digest[";
  for (const SpecChange& change : plan.changes) {
    if (!change.field.starts_with(opening) || !has(change.after, "sha256:")) continue;
    const auto image =
        change.field.substr(opening.size(), change.field.size() - opening.size() - 1);
    plan.image_digests[image] = "sha256:" + after(change.after, "sha256:", "\"");
  }
}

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
