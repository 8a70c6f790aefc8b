#include "command_tree.hpp"

#include <algorithm>
#include <span>

#include "cli.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

// `rest` follows `--wait`. A mistyped duration must not shift the arguments: `lock --wait 5 NAME`
// would run NAME.
bool is_bare_wait(const CommandInfo& command, bool has_argument,
                  std::span<const std::string> rest) {
  if (rest.empty() || rest[0].starts_with("--") || command.option(rest[0]) != nullptr) return true;
  if (has_argument || parse_duration(rest[0]) || command.arguments.empty() ||
      command.arguments[0].is_list)
    return false;
  return command.arguments.size() == 1 || (rest.size() > 1 && rest[1] == "--");
}

}  // namespace

const OptionInfo* CommandInfo::option(std::string_view word) const {
  for (const OptionInfo& one : options) {
    if (std::ranges::find(one.names, word) != one.names.end()) return &one;
  }
  return nullptr;
}

const CommandInfo* CommandInfo::command(std::string_view word) const {
  const auto found = std::ranges::find(commands, word, &CommandInfo::name);
  return found == commands.end() ? nullptr : &*found;
}

void expand_bare_wait(const CommandInfo& program, std::vector<std::string>& words) {
  const CommandInfo* command = &program;
  bool has_argument = false;
  for (std::size_t at = 0; at < words.size() && words[at] != "--"; ++at) {
    const OptionInfo* option = command->option(words[at]);
    const auto rest = std::span(words).subspan(at + 1);
    if (const CommandInfo* inner = command->command(words[at])) {
      command = inner;
    } else if (option == nullptr || !option->takes_value) {
      has_argument |= !words[at].starts_with('-');
    } else if (option->is_shared_wait && is_bare_wait(*command, has_argument, rest)) {
      words[at] += "=" + to_text(DurationLimits{}.most);
    } else {
      ++at;
    }
  }
}

}  // namespace cluster::app
