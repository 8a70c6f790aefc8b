// Reads the rows of the audit trail and the events, which store only a text. The words that these
// functions look for are therefore part of the state's format.
#pragma once

#include <algorithm>
#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

namespace cluster::reasons {

// Rewords the cause of an agent's loss, which is stored as its tasks show it, for the agent itself.
inline std::string loss_for_agent(std::string message) {
  constexpr std::string_view of_task = "its agent ";
  if (message.starts_with(of_task)) message.replace(0, of_task.size(), "it ");
  return message;
}

// True if the message of an event adds nothing to the name of its actor.
inline bool is_plain_stop(std::string_view message) { return message == "stopped by an operator"; }

// The parts of an audit row around the arguments of its command.
struct AuditedCommand {
  std::string_view before;
  std::string_view program;
  std::string_view after;
};

// Returns the end of the word at `at`, which may be in quotes (agentlib/audit_texts.cpp).
inline std::size_t end_of_audited_word(std::string_view text, std::size_t at) {
  for (bool is_quoted = false; at < text.size() && (is_quoted || text[at] != ' '); ++at) {
    if (text[at] == '\'') is_quoted = !is_quoted;
    if (text[at] == '\\') ++at;
  }
  return std::min(at, text.size());
}

// Returns nothing if the row has no command. The result refers to `what`.
inline std::optional<AuditedCommand> command_in_audit_row(std::string_view what) {
  std::size_t begin = 0;
  std::size_t end = what.size();
  if (what.starts_with("(restore dump) ")) {
    end = std::min(what.rfind(" on agent "), end);
  } else if (what.starts_with("exec on task ") && what.contains(": ")) {
    begin = what.find(": ") + 2;
  } else {
    return std::nullopt;
  }
  const std::string_view text = what.substr(begin, end - begin);
  if (text.starts_with("(write files)") || text.starts_with("signal ")) return std::nullopt;
  std::size_t at = 0;
  if (text.starts_with('(') && text.contains(") ")) {
    at = text.find(") ") + 2;
    const bool has_user = text.substr(0, at).ends_with("directory, user, command) ");
    for (int i = 0; has_user && i < 2; ++i)
      at = std::min(end_of_audited_word(text, at) + 1, text.size());
  }
  std::string_view program = text.substr(at);
  if (program.starts_with('\'')) program.remove_prefix(1);  // It may be a line for a shell.
  return AuditedCommand{.before = what.substr(0, begin + at),
                        .program = program.substr(0, program.find_first_of(" '\\")),
                        .after = what.substr(end)};
}

}  // namespace cluster::reasons
