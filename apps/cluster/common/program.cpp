// Parses the command line, explains what is wrong with it, and runs the command that it names.
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <sys/stat.h>
#include <unistd.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <cstdio>
#include <iostream>
#include <memory>
#include <optional>
#include <set>
#include <sstream>
#include <utility>

#include "cli.hpp"
#include "cli_node.hpp"
#include "completion/completion.hpp"
#include "program_version.hpp"
#include "suggestions.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

const CliNode& node_of(const CLI::App& command) { return dynamic_cast<const CliNode&>(command); }

std::vector<const CLI::App*> commands_of(const CLI::App& group) {
  return group.get_subcommands([](const CLI::App*) { return true; });
}

std::vector<std::string> names_in(const CLI::App& group) {
  std::vector<std::string> names;
  for (const CLI::App* command : commands_of(group)) names.push_back(command->get_name());
  return names;
}

// Returns the command that was chosen, including nested ones such as `cluster kv put`.
const CLI::App& innermost(const CLI::App& command) {
  const auto chosen = command.get_subcommands();
  return chosen.empty() ? command : innermost(*chosen.front());
}

// Lists the commands of the program in groups. All other help is that of CLI11.
class HelpText : public CLI::Formatter {
 public:
  std::string make_subcommands(const CLI::App* app, CLI::AppFormatMode mode) const override {
    if (app->get_parent() != nullptr) return Formatter::make_subcommands(app, mode);
    std::string text, group;
    std::size_t line = 0;  // Where the last line begins.
    for (const CLI::App* command : commands_of(*app)) {
      const bool is_new = std::exchange(group, command->get_group()) != group;
      if (node_of(*app).names_only.contains(group)) {
        const bool is_full = text.size() + command->get_name().size() > line + 90;
        if (is_new || is_full) {
          text += is_new ? "\n" : ",\n";
          line = text.size();
          text += padded(is_new ? group + ":" : "", 21);
        } else {
          text += ", ";
        }
        text += command->get_name();
      } else {
        text += (is_new ? "\n" + group + ":\n" : "") + "  " + padded(command->get_name(), 12) +
                command->get_description() + "\n";
      }
    }
    return text + "\n";
  }

  // Commands of a group that have no examples show those of the group.
  std::string make_footer(const CLI::App* app) const override {
    const CLI::App* group = app->get_parent();
    const bool is_own =
        !app->get_footer().empty() || group == nullptr || group->get_parent() == nullptr;
    return Formatter::make_footer(is_own ? app : group);
  }

 private:
  static std::string padded(std::string text, std::size_t width) {
    text.resize(std::max(width, text.size() + 1), ' ');
    return text;
  }
};

CommandInfo describe_command(const CLI::App& command) {
  const CliNode& node = node_of(command);
  const std::set<std::string> numeric{"NUMBER", "SIZE", "DURATION"};
  CommandInfo info{.name = node.get_name(), .help = node.get_description(), .is_group = !node.run};
  for (const CLI::Option* option : node.get_options()) {
    const auto note = node.notes.find(option);
    OptionInfo one = note == node.notes.end() ? OptionInfo{} : note->second;
    for (const std::string& name : option->get_snames()) one.names.push_back("-" + name);
    for (const std::string& name : option->get_lnames()) one.names.push_back("--" + name);
    one.help = option->get_description();
    one.takes_value = option->get_items_expected_max() > 0;
    one.is_text = one.takes_value && !numeric.contains(option->get_type_name());
    one.is_list = option->get_items_expected_max() > 1;
    one.is_required = option->get_required();
    if (!one.names.empty()) info.options.push_back(one);
    if (!option->get_positional()) continue;
    one.names = {option->get_name(/*positional=*/true)};
    info.arguments.push_back(std::move(one));
  }
  for (const CLI::App* inner : commands_of(node)) info.commands.push_back(describe_command(*inner));
  return info;
}

std::string unknown_argument(const CLI::App& command, const std::string& word) {
  if (!word.starts_with("-")) {
    const auto commands = names_in(command);
    // A command such as `services` has taken the verb for a name.
    const auto& order = command.parse_order();
    const auto name = std::ranges::find_if(order, &CLI::Option::get_positional);
    const std::string verb = name == order.end() ? word : (*name)->results().front();
    if (std::string advice = misplaced_verb(command.get_name(), verb); !advice.empty())
      return advice;
    if (!commands.empty() && describe_command(command).arguments.empty())
      return unknown_command(word, commands) + node_of(command).about_extra_argument;
    if (!commands.empty()) {  // The first argument was probably meant as a verb.
      return fmt::format("'{}' is one argument too many; the subcommands are {}{}", word,
                         fmt::join(commands, ", "), node_of(command).about_extra_argument);
    }
    return "'" + word + "' is one argument too many" + node_of(command).about_extra_argument;
  }
  std::vector<std::string> known;
  for (const CLI::Option* option : command.get_options()) {
    for (const std::string& name : option->get_lnames()) known.push_back("--" + name);
  }
  return unknown_option(word, known, command.get_option_no_throw("command") != nullptr);
}

// Describes a parse error, in clearer words where CLI11 uses its own terms.
std::string words_of(const CLI::App& program, const CLI::ParseError& error) {
  std::string words = error.what();
  const bool is_mismatch = dynamic_cast<const CLI::ArgumentMismatch*>(&error) != nullptr;
  const bool lacks_value = is_mismatch && words.ends_with(" missing");
  if (lacks_value) return words.substr(0, words.find(':')) + " needs a value";
  const auto rest = node_of(program).unused_words();
  const CLI::App& command = innermost(program);
  // An unknown option explains the other errors, because its value is taken as an argument.
  const auto own = node_of(command).unused_words();
  if (!own.empty() && own.front().starts_with('-') && own.front() != "--")
    return unknown_argument(command, own.front());
  // CLI11 reports a misspelt command as a missing one.
  const bool is_about_rest =
      dynamic_cast<const CLI::ExtrasError*>(&error) != nullptr ||
      (dynamic_cast<const CLI::RequiredError*>(&error) != nullptr && !commands_of(command).empty());
  return is_about_rest && !rest.empty() ? unknown_argument(command, rest.front()) : words;
}

int usage_error(const CLI::App& program, const CLI::ParseError& error) {
  std::string command = program.get_name();
  for (const CLI::App* app = &program; !app->get_subcommands().empty();) {
    app = app->get_subcommands().front();
    command += " " + app->get_name();
  }
  return fail({Errc::invalid_argument,
               fmt::format("{} (see `{} --help`)", words_of(program, error), command)});
}

std::string version_line() { return std::string("cluster ") + program_version(); }

// Describing all commands takes longer than most of them run. So the program has only the command
// `wanted`, if that can be added alone.
std::unique_ptr<CliNode> make_program(const std::string& wanted = {}) {
  auto program = std::make_unique<CliNode>(
      "Run programs and jobs on many machines as if they were one.", "cluster");
  program->formatter(std::make_shared<HelpText>());
  program->set_version_flag("--version", version_line());
  program->require_subcommand(1);
  add_commands(CliCommand(program.get()), wanted);
  if (!wanted.empty() && std::ranges::count(names_in(*program), wanted) == 0) return make_program();
  return program;
}

// Gives a subcommand the options that precede it. Otherwise `services --dir X remove web` would
// change the default cluster. Returns why an option would be lost, or an empty text.
std::string pass_options_on(const CLI::App& command) {
  for (CLI::App* inner : command.get_subcommands()) {
    for (const CLI::Option* given : command.get_options()) {
      if (given->count() == 0 || given->get_positional()) continue;
      CLI::Option* same = inner->get_option_no_throw(given->get_name());
      if (same == nullptr)
        return fmt::format("`{}` does not take {}", inner->get_name(), given->get_name());
      if (same->count() == 0) {
        CliNode::copy_values(*given, *same);
      } else if (same->results() != given->results() && same->check_lname("project")) {
        return "--project is given twice with different values";
      }
    }
    if (std::string problem = pass_options_on(*inner); !problem.empty()) return problem;
  }
  return {};
}

// Commands print without checking each write, and a full disk must not look like success. The
// reader of a pipe may leave early, as `head` does.
int checked_for_lost_output(int code) {
  const bool is_written = std::fflush(stdout) == 0 && std::ferror(stdout) == 0;
  if (code != 0 || is_written) return code;
  struct stat file {};
  if (::fstat(STDOUT_FILENO, &file) == 0 && (S_ISFIFO(file.st_mode) || S_ISSOCK(file.st_mode)))
    return 0;
  return fail({Errc::failed, "the output is not complete: cannot write to the standard output"});
}

void parse_words(CliNode& program, std::vector<std::string> words) {
  program.parse_literally(std::move(words));
  std::string problem = pass_options_on(program);
  if (const auto& prepare = node_of(innermost(program)).prepare; prepare && problem.empty())
    problem = prepare();
  if (!problem.empty()) throw CLI::ValidationError(problem);
}

// Runs a command line that is valid only if its `list`, `show` or `remove` is the name of an
// object: `roles list --weight 2`. `failed` is the subcommand that has rejected it.
std::optional<int> run_with_verb_as_name(const CLI::App& failed,
                                         const std::vector<std::string>& words) {
  const CLI::App* kind = failed.get_parent();
  const bool is_verb =
      failed.get_name() == "list" || failed.get_name() == "show" || failed.get_name() == "remove";
  if (!is_verb || kind == nullptr || kind->get_name() != words.front()) return std::nullopt;
  const auto program = make_program();
  try {
    program->get_subcommand(kind->get_name())->get_subcommand(failed.get_name())->disabled();
    parse_words(*program, words);
  } catch (const CLI::ParseError&) {
    return std::nullopt;
  }
  return checked_for_lost_output(node_of(innermost(*program)).run());
}

}  // namespace

CommandInfo describe_program() { return describe_command(*make_program()); }

int run_program(int argc, char** argv) {
  std::vector<std::string> words(argv + std::min(argc, 1), argv + argc);
  if (words.size() == 2 && words.front() == "__complete") return print_completions(words.back());
  if (!words.empty() && words.front() == "version") words = {"--version"};
  if (words.size() == 1 && words.front() == "--version") {
    std::cout << with_called_name(version_line() + "\n");
    return 0;
  }
  const bool wants_help = !words.empty() && words.front() == "help";
  if (wants_help) words.erase(words.begin());
  const std::string first = words.empty() ? "" : words.front();
  const auto program = make_program(first);
  make_explicit(describe_command(*program), words);
  const auto own_end = std::ranges::find(words, "--");
  if (std::count(words.begin(), own_end, "--json") > 0) print_errors_as_json();
  if (wants_help) words.insert(own_end, "--help");
  const auto known = names_in(*program);
  const bool is_known = std::ranges::find(known, first) != known.end();
  if (!first.empty() && !first.starts_with("-") && !is_known) {  // Also if --help follows it.
    return fail(
        {Errc::invalid_argument, unknown_command(first, known) + " (see `cluster --help`)"});
  }
  try {
    parse_words(*program, words);
  } catch (const CLI::Success& success) {  // --help, --version
    std::ostringstream text;
    const int code = program->exit(success, text, text);
    std::cout << with_called_name(text.str());
    return code;
  } catch (const CLI::ParseError& error) {
    // If that fails too, the user has more likely forgotten the name.
    if (run_with_verb_as_name(innermost(*program), words) == 0) return 0;
    return usage_error(*program, error);
  }
  return checked_for_lost_output(node_of(innermost(*program)).run());
}

}  // namespace cluster::app
