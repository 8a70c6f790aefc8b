#include "agentlib/audit_texts.hpp"

#include <fmt/format.h>

#include "api/model/caller.hpp"
#include "api/wire/admin_messages.hpp"

namespace cluster::agentlib {
namespace {

constexpr std::size_t audit_text_size_max = 300;

std::string with_arguments(std::string text, const std::vector<std::string>& arguments) {
  for (const std::string& argument : arguments) {
    if (!text.empty()) text += ' ';
    const bool is_plain = !argument.empty() && argument.find_first_of(" (") == std::string::npos;
    if (!is_plain) text += '\'';
    for (const char c : argument.substr(0, audit_text_size_max + 1)) {
      if (c == '\'' || c == '\\') text += '\\';
      text += c >= ' ' && c <= '~' ? std::string(1, c) : fmt::format("\\x{:02x}", c & 0xff);
    }
    if (!is_plain) text += '\'';
    if (text.size() > audit_text_size_max) return text.substr(0, audit_text_size_max) + "...";
  }
  return text;
}

std::vector<std::string> audit_texts_of(const wire::StartExec& start) {
  using Kind = wire::ExecKind;
  const auto& words = start.arguments;
  switch (start.kind) {
    case Kind::command:
    case Kind::terminal: return {with_arguments("", words)};
    case Kind::command_as:
    case Kind::terminal_as: return {with_arguments("(directory, user, command)", words)};
    case Kind::command_privileged:
    case Kind::terminal_privileged:
      return {with_arguments("(privileged: directory, user, command)", words)};
    case Kind::archive:
    case Kind::archive_as:
      if (words.empty() || words[0] == "read" || words[0] == "stat" || words[0] == "export") break;
      [[fallthrough]];
    case Kind::write_files: return {with_arguments("(write files)", words)};
    case Kind::signal: return {with_arguments("signal", words)};
    case Kind::pause: return {with_arguments("", words)};
    case Kind::read_files:
    case Kind::read_outputs:
    case Kind::read_job_files:
    // Clients repeat these, so the leader records the use of the right `exec` instead.
    case Kind::input:
    case Kind::connect:
    case Kind::inspect: break;
  }
  return {};
}

std::vector<std::string> audit_texts_of(const wire::StartVolumeOperation& start) {
  using Kind = wire::VolumeOperationKind;
  const char* action = "";
  switch (start.kind) {
    case Kind::retired_11:
    case Kind::discard:
    case Kind::send_changes:
    case Kind::send_backup: return {};
    case Kind::restore_dump: return {with_arguments("(restore dump)", start.command)};
    case Kind::copy: action = "copy volume"; break;
    case Kind::backup:
    case Kind::snapshot_backup:
    case Kind::capture:
    case Kind::store_backup: action = "back up volume"; break;
    case Kind::stage: action = "prepare restore of volume"; break;
    case Kind::activate:
    case Kind::restore:
    case Kind::recover: action = "restore volume"; break;
    case Kind::receive_changes: action = "receive volume"; break;
    case Kind::remove_backup: action = "remove backups of volume"; break;
  }
  std::vector<std::string> texts;
  for (const wire::VolumePart& part : start.parts) {
    const bool is_snapshot =
        start.kind == Kind::copy && !start.replaces && part.target.starts_with(part.volume + ".");
    std::string& text =
        texts.emplace_back(with_arguments(is_snapshot ? "snapshot volume" : action, {part.volume}));
    if (!part.target.empty()) text = with_arguments(text, {"to", part.target});
  }
  return texts;
}

}  // namespace

std::string audit_text(const std::vector<std::string>& words) { return with_arguments("", words); }

std::vector<std::string> audit_texts(const Caller& caller, const wire::AdminBody& request) {
  const bool is_for_agents =
      request.visit([]<class Body>(const Body&) { return In<Body, wire::AgentRequests>; });
  if (!is_for_agents || !wire::describe_request(request).effect.is_audited()) return {};
  if (const auto* start = request.get_if<wire::StartExec>()) return audit_texts_of(*start);
  if (const auto* start = request.get_if<wire::StartVolumeOperation>())
    return audit_texts_of(*start);
  if (const auto* remove = request.get_if<wire::RemoveVolume>())
    return {with_arguments("remove volume", {remove->name})};
  if (const auto* stop = request.get_if<wire::StopAgent>())
    return {stop->kill_tasks ? "stop the agent and its tasks" : "stop the agent"};
  const bool is_node = caller.token.empty() && (caller.is_trusted || is_agent(caller));
  if (const auto* fetch = request.get_if<wire::FetchJobFiles>()) {
    if (is_node) return {};
    return {with_arguments("copy the files of jobs from", {fetch->from})};
  }
  if (const auto* keep = request.get_if<wire::KeepImage>()) {
    if (is_node && is_agent(caller)) return {};
    return {with_arguments("store image", {keep->image})};
  }
  if (const auto* change = request.get_if<wire::ChangeVolume>()) {
    if (change->action == wire::VolumeAction::snapshot)
      return {with_arguments("snapshot volume", {change->name, "to", change->other})};
    if (change->action == wire::VolumeAction::assign)
      return {with_arguments("assign volume", {change->name, "to", "role", change->other})};
    if (is_node) return {};
    return {with_arguments("change the copy of volume", {change->name})};
  }
  return {std::string(wire::message_name(request))};
}

}  // namespace cluster::agentlib
