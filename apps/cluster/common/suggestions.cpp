#include "suggestions.hpp"

#include <algorithm>
#include <map>
#include <set>
#include <string_view>

#include "text.hpp"

namespace cluster::app {
namespace {

// Returns the command for which other systems use this word, or nothing.
std::string command_for(std::string_view word) {
  static const std::map<std::string_view, std::string_view> others{{"activate", "reactivate"},
                                                                   {"apply", "deploy"},
                                                                   {"cordon", "deactivate"},
                                                                   {"delete", "kill"},
                                                                   {"describe", "why"},
                                                                   {"destroy", "kill"},
                                                                   {"inspect", "job"},
                                                                   {"list", "services"},
                                                                   {"ls", "tasks"},
                                                                   {"nodes", "agents"},
                                                                   {"ps", "tasks"},
                                                                   {"remove", "kill"},
                                                                   {"revert", "rollback"},
                                                                   {"rm", "kill"},
                                                                   {"start", "deploy"},
                                                                   {"stop", "kill"},
                                                                   {"uncordon", "reactivate"},
                                                                   {"undo", "rollback"},
                                                                   {"undrain", "reactivate"},
                                                                   {"update", "deploy"}};
  const auto found = others.find(word);
  return found == others.end() ? std::string() : std::string(found->second);
}

// Returns the subcommand for which other systems use this word, or nothing.
std::string verb_for(std::string_view word) {
  static const std::map<std::string_view, std::string_view> others{
      {"create", "make"}, {"del", "remove"},    {"delete", "remove"}, {"describe", "show"},
      {"get", "show"},    {"info", "show"},     {"inspect", "show"},  {"ls", "list"},
      {"make", "create"}, {"revoke", "remove"}, {"rm", "remove"},     {"status", "show"}};
  const auto found = others.find(word);
  return found == others.end() ? std::string() : std::string(found->second);
}

// Returns what replaces an option of Docker, kubectl or Slurm, or nothing.
std::string option_for(std::string_view name) {
  static const std::map<std::string_view, std::string_view> others{{"--array", "--set array=1-3"},
                                                                   {"--chdir", "--directory"},
                                                                   {"--cpus-per-task", "--cpus"},
                                                                   {"--dry-run", "--check"},
                                                                   {"--format", "--json"},
                                                                   {"--gpus", "--resources gpus:1"},
                                                                   {"--gres", "--resources gpus:1"},
                                                                   {"--job-name", "--name"},
                                                                   {"--memory", "--mem"},
                                                                   {"--mount", "--volume"},
                                                                   {"--namespace", "--project"},
                                                                   {"--ntasks", "--instances"},
                                                                   {"--output", "--json"},
                                                                   {"--publish", "--port"},
                                                                   {"--replicas", "--instances"},
                                                                   {"--status", "--state"},
                                                                   {"--time", "--time-max"},
                                                                   {"--workdir", "--directory"},
                                                                   {"-o", "--json"}};
  const auto found = others.find(name);
  return found == others.end() ? std::string() : std::string(found->second);
}

}  // namespace

std::string unknown_command(const std::string& word, const std::vector<std::string>& known) {
  std::string meant = command_for(word);
  if (std::ranges::count(known, meant) == 0) meant = verb_for(word);
  if (std::ranges::count(known, meant) == 0) meant = nearest(word, known);
  const bool is_kind = std::ranges::count(known, "list") + std::ranges::count(known, "show") == 2;
  const bool is_verb = !command_for(word).empty() || !verb_for(word).empty();
  if (meant.empty() && is_kind && !is_verb) meant = "show " + word;
  return "'" + word + "' is no command" + (meant.empty() ? "" : "; did you mean '" + meant + "'?");
}

std::string misplaced_verb(const std::string& kind, const std::string& word) {
  static const std::set<std::string> actions{"attach", "cancel",  "deploy", "exec",     "kill",
                                             "logs",   "outputs", "pause",  "promote",  "restart",
                                             "result", "resume",  "retry",  "rollback", "run",
                                             "scale",  "submit",  "top",    "wait",     "why"};
  if (kind != "jobs" && kind != "services" && kind != "tasks") return {};
  const std::string meant = actions.contains(word) ? word : command_for(word);
  if (!actions.contains(meant) || !verb_for(word).empty()) return {};
  return "'" + word + "' is no command of " + kind + "; did you mean `cluster " + meant + "`?";
}

std::string unknown_option(const std::string& word, const std::vector<std::string>& known,
                           bool runs_program) {
  const std::string name = word.substr(0, word.find('='));
  std::string meant = option_for(name);
  const bool is_offered = std::ranges::count(known, meant.substr(0, meant.find(' '))) > 0;
  if (!is_offered || std::ranges::count(known, name) > 0) meant = nearest(name, known);
  const std::string text = "there is no option " + word;
  // An option of the chosen command stood before it.
  if (meant == name) return text + " at this place; write it after the command";
  if (!meant.empty()) return text + "; did you mean " + meant + "?";
  return runs_program ? text + "; write -- before the program that is to run" : text;
}

}  // namespace cluster::app
