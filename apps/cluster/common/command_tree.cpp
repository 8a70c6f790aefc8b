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

// As in CLI11, a negative number is an argument.
bool is_option_word(std::string_view word) {
  return word.size() > 1 && word[0] == '-' && (word[1] < '0' || word[1] > '9');
}

// Returns the option whose value is the word after this one, or null. In "-it", several short
// options share a word; in "-n3" and "--name=x", the value is in it.
const OptionInfo* option_before_value(const CommandInfo& command, const std::string& word) {
  if (word.starts_with("--")) {
    const OptionInfo* option = command.option(word);
    return option != nullptr && option->takes_value ? option : nullptr;
  }
  for (std::size_t at = 1; at < word.size(); ++at) {
    const OptionInfo* option = command.option(std::string{'-', word[at]});
    if (option == nullptr) break;
    if (option->takes_value) return at + 1 == word.size() ? option : nullptr;
  }
  return nullptr;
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

bool CommandInfo::is_program(std::size_t argument) const {
  return argument < arguments.size() && arguments[argument].names.front() == "command";
}

void make_explicit(const CommandInfo& program, std::vector<std::string>& words) {
  const CommandInfo* command = &program;
  std::size_t arguments = 0;
  for (std::size_t at = 0; at < words.size() && words[at] != "--"; ++at) {
    if (is_option_word(words[at])) {
      const OptionInfo* option = option_before_value(*command, words[at]);
      if (option == nullptr) continue;
      if (option->is_shared_wait &&
          is_bare_wait(*command, arguments > 0, std::span(words).subspan(at + 1))) {
        words[at] += "=" + to_text(DurationLimits{}.most);
      } else {
        ++at;
      }
    } else if (const CommandInfo* inner = command->command(words[at])) {
      command = inner;
      arguments = 0;
    } else if (command->is_program(arguments++)) {
      words.insert(words.begin() + static_cast<std::ptrdiff_t>(at), "--");
      return;
    }
  }
}

}  // namespace cluster::app
