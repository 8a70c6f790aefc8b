#include "candidates.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include "text.hpp"

namespace cluster::app {
namespace {

// The last word is empty if the line ends with a space.
std::vector<std::string> split_command_line(std::string_view line) {
  std::vector<std::string> words(1);
  bool is_in_word = false;
  char quote = 0;
  for (std::size_t at = 0; at < line.size(); ++at) {
    const char c = line[at];
    if (quote == 0 && (c == ' ' || c == '\t' || c == '\n')) {
      if (std::exchange(is_in_word, false)) words.emplace_back();
      continue;
    }
    if (c == '\\' && quote != '\'') {
      if (++at == line.size() || line[at] == '\n') continue;
      words.back() += line[at];
    } else if (c == quote) {
      quote = 0;
    } else if (quote == 0 && (c == '"' || c == '\'')) {
      quote = c;
    } else {
      words.back() += c;
    }
    is_in_word = true;
  }
  return words;
}

// Returns what a noun stands for, in the singular or the plural.
std::vector<Names> names_of_noun(std::string_view noun) {
  static constexpr auto nouns = std::to_array<std::pair<std::string_view, Names>>({
      {"service", Names::services},
      {"job", Names::jobs},
      {"schedule", Names::schedules},
      {"stage", Names::stages},
      {"route", Names::services},
      {"task", Names::tasks},
      {"agent", Names::agents},
      {"framework", Names::frameworks},
      {"role", Names::roles},
      {"reservation", Names::reservations},
      {"secret", Names::secrets},
      {"token", Names::tokens},
      {"volume", Names::volumes},
      {"member", Names::members},
      {"master", Names::members},
  });
  if (noun.ends_with('s')) noun.remove_suffix(1);
  for (const auto& [word, names] : nouns) {
    if (word == noun) return {names};
  }
  return {};
}

// Where a command line has arrived before its last word.
struct LinePosition {
  const CommandInfo* command = nullptr;
  std::string kind{};                  // The first command: "secrets".
  const OptionInfo* option = nullptr;  // The last word is its value.
  std::size_t arguments = 0;
  bool is_after_dashes = false;

  void advance(const std::string& word, std::map<std::string, std::string>& given) {
    if (option != nullptr) {
      given[std::exchange(option, nullptr)->names.back()] = word;
    } else if (!is_after_dashes && word.size() > 1 && word.starts_with('-')) {
      is_after_dashes = word == "--";
      const std::size_t equals = word.find('=');
      const OptionInfo* known = command->option(word.substr(0, equals));
      if (known == nullptr) return;
      given[known->names.back()] = equals == std::string::npos ? "" : word.substr(equals + 1);
      if (known->takes_value && equals == std::string::npos && !known->is_shared_wait)
        option = known;
    } else if (const CommandInfo* inner = takes_command() ? command->command(word) : nullptr) {
      command = inner;
      if (kind.empty()) kind = word;
    } else {
      const bool is_help = kind.empty() && word == "help";
      const bool is_wait_limit = given.contains("--wait") && parse_duration(word);
      if (is_help || is_wait_limit) return;
      if (const OptionInfo* known = argument()) given[known->names.back()] = word;
      is_after_dashes = command->is_program(arguments++) || is_after_dashes;
    }
  }

  bool takes_command() const { return arguments == 0 && !is_after_dashes; }

  const OptionInfo* argument() const {
    const std::vector<OptionInfo>& all = command->arguments;
    if (arguments < all.size()) return &all[arguments];
    return !all.empty() && all.back().is_list ? &all.back() : nullptr;
  }
};

// Like a shell without completion, this offers files for text about which nothing is known.
std::vector<Names> names_for(const OptionInfo& option, const LinePosition& cursor) {
  if (!option.completes.empty() || !option.choices.empty()) return option.completes;
  const std::string name = lower_case(option.names.back());
  if (name == "--dir" || name == "directory" || name.ends_with("-certs"))
    return {Names::directories};
  if (name == "--masters") return {};
  const bool has_cluster = cursor.command->option("--socket") != nullptr;
  if (has_cluster && name != "--token" && (option.is_text || !name.starts_with('-'))) {
    const bool is_generic = name == "name" || name == "id" || name == "ids";
    auto names = names_of_noun(is_generic ? cursor.kind : name.substr(name.find_first_not_of('-')));
    if (!names.empty()) return names;
  }
  return option.is_text ? std::vector{Names::files} : std::vector<Names>();
}

}  // namespace

Candidates candidates_for(const CommandInfo& program, std::string_view line) {
  const std::vector<std::string> words = split_command_line(line);
  if (words.size() < 2) return {};
  Candidates found{.prefix = words.back()};
  LinePosition cursor{.command = &program};
  for (std::size_t at = 1; at + 1 < words.size(); ++at) cursor.advance(words[at], found.given);

  const auto offer = [&found](const std::string& word, const std::string& help) {
    if (word.starts_with(found.prefix))
      found.words.emplace(word, help.substr(0, help.find_first_of(";\n")));
  };
  const auto offer_values = [&](const OptionInfo* option) {
    if (option == nullptr) return;
    for (const std::string& choice : option->choices) offer(choice, "");
    found.names = names_for(*option, cursor);
  };
  if (cursor.option != nullptr) {
    offer_values(cursor.option);
  } else if (cursor.is_after_dashes || !found.prefix.starts_with('-')) {
    offer_values(cursor.argument());
    for (const CommandInfo& command : cursor.command->commands) {
      if (cursor.takes_command()) offer(command.name, command.help);
    }
  } else if (const std::size_t equals = found.prefix.find('='); equals != std::string::npos) {
    found.prefix.erase(0, equals + 1);
    offer_values(cursor.command->option(words.back().substr(0, equals)));
  } else {
    for (const OptionInfo& option : cursor.command->options) {
      for (const std::string& name : option.names) offer(name, option.help);
    }
  }
  return found;
}

}  // namespace cluster::app
