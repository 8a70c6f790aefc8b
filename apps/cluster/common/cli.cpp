#include "cli.hpp"

#include <fmt/format.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <iostream>
#include <memory>
#include <optional>
#include <set>
#include <sstream>
#include <utility>

#include "suggestions.hpp"
#include "text.hpp"

namespace cluster::app {

class CliNode : public CLI::App {
 public:
  CliNode(const std::string& help, const std::string& name) : App(help, name) {}  // The program.
  CliNode(const std::string& help, const std::string& name, CliNode* parent)
      : App(help, name, parent) {
    // These are not those of the parent.
    if (parent->get_parent() != nullptr) group("Subcommands");
    footer("");
  }

  std::function<int()> run;
  std::string about_extra_argument;
};

namespace {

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
  std::set<std::string> names_only;  // Groups.

  std::string make_subcommands(const CLI::App* app, CLI::AppFormatMode mode) const override {
    if (app->get_parent() != nullptr) return Formatter::make_subcommands(app, mode);
    std::string text, group;
    std::size_t line = 0;  // Where the last line begins.
    for (const CLI::App* command : commands_of(*app)) {
      const bool is_new = std::exchange(group, command->get_group()) != group;
      if (names_only.contains(group)) {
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

std::string unknown_argument(const CLI::App& command, const std::string& word) {
  if (!word.starts_with("-")) {
    const auto commands = names_in(command);
    if (!commands.empty()) return unknown_command(word, commands);
    return "'" + word + "' is one argument too many" +
           static_cast<const CliNode&>(command).about_extra_argument;
  }
  std::vector<std::string> known;
  for (const CLI::Option* option : command.get_options()) {
    for (const std::string& name : option->get_lnames()) known.push_back("--" + name);
  }
  return unknown_option(word, known, command.get_option_no_throw("command") != nullptr);
}

// Describes a parse error, in clearer words where CLI11 uses its own terms.
std::string words_of(const CLI::App& program, const CLI::ParseError& error) {
  const std::string words = error.what();
  const bool is_mismatch = dynamic_cast<const CLI::ArgumentMismatch*>(&error) != nullptr;
  const bool lacks_value = is_mismatch && words.ends_with(" missing");
  if (lacks_value) return words.substr(0, words.find(':')) + " needs a value";
  const auto rest = program.remaining(true);
  const CLI::App& command = innermost(program);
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
  complain(fmt::format("{} (see `{} --help`)", words_of(program, error), command));
  return 2;
}

// Replaces the text of a value by what `parse` makes of it, or refuses it with the parser's words.
template <class Parse>
CliOption parsed_by(CLI::Option* option, const char* type, Parse parse) {
  option->transform(CLI::Validator(
      [parse](std::string& text) {
        auto value = parse(text);
        if (!value) return value.error().context;
        text = *std::move(value);
        return std::string();
      },
      ""));
  option->type_name(type);
  return CliOption(option);
}

template <class Number>
Result<std::string> as_text(const Result<Number>& number) {
  if (!number) return number.error();
  if constexpr (std::is_same_v<Number, Scalar>) {
    return number->to_string();
  } else {
    return std::to_string(*number);
  }
}

}  // namespace

CliOption CliOption::required() const { return CliOption(option_->required()); }
CliOption CliOption::needs(CliOption other) const {
  return CliOption(option_->needs(other.option_));
}
CliOption CliOption::excludes(CliOption other) const {
  return CliOption(option_->excludes(other.option_));
}
CliOption CliOption::not_empty() const {
  return CliOption(option_->check([](const std::string& text) {
    return text.empty() ? std::string("the name is empty; is a variable of a script not set?")
                        : std::string();
  }));
}
CliOption CliOption::assignment() const {
  const auto problem_of = [](const std::string& text) {
    const std::size_t equals = text.find('=');
    const bool is_right = equals != std::string::npos && equals > 0;
    return is_right ? std::string() : "'" + text + "' is not NAME=VALUE";
  };
  return CliOption(option_->check(problem_of, "NAME=VALUE"));
}
CliOption CliOption::one_of(const std::vector<std::string>& values) const {
  return CliOption(option_->check(CLI::IsMember(values)));
}
CliOption CliOption::count(int least, int most) const {
  return CliOption(option_->expected(least, most));
}
CliOption CliOption::one_at_a_time() const { return CliOption(option_->allow_extra_args(false)); }
CliOption CliOption::shows_default() const { return CliOption(option_->capture_default_str()); }
CliOption CliOption::shows_default(const std::string& text) const {
  return CliOption(option_->default_str(text));
}
CliOption CliOption::shows_type(const std::string& name) const {
  return CliOption(option_->type_name(name));
}
CliOption CliOption::under(const std::string& heading) const {
  return CliOption(option_->group(heading));
}

CliCommand CliCommand::add(const std::string& name, const std::string& help,
                           std::function<int()> run) const {
  auto command = std::make_shared<CliNode>(help, name, node_);
  if (!run) command->require_subcommand(1);
  command->run = std::move(run);
  node_->add_subcommand(command);
  return CliCommand(command.get());
}
void CliCommand::footer(const std::string& text) const { node_->footer(text); }
void CliCommand::explain_extra_argument(const std::string& text) const {
  node_->about_extra_argument = text;
}
void CliCommand::ignore_arguments() const { node_->allow_extras(); }
void CliCommand::group(const std::string& heading, bool names_only) const {
  node_->group(heading);  // Commands inherit it.
  auto& help = static_cast<HelpText&>(*node_->get_formatter());
  if (names_only) help.names_only.insert(heading);
}

template <class Text>
CliOption CliCommand::option(const std::string& name, Text& value, const std::string& help) const {
  return CliOption(node_->add_option(name, value, help));
}

template <class Number>
CliOption CliCommand::number(const std::string& name, Number& value, const std::string& help,
                             std::uint64_t least, std::uint64_t most) const {
  return parsed_by(node_->add_option(name, value, help), "NUMBER",
                   [least, most](const std::string& text) {
                     return as_text(parse_whole_number(text, least, most));
                   });
}

template <class Amount>
CliOption CliCommand::amount(const std::string& name, Amount& value, const std::string& help,
                             Scalar least, Scalar most) const {
  return parsed_by(
      node_->add_option(name, value, help), "NUMBER",
      [least, most](const std::string& text) { return as_text(parse_amount(text, least, most)); });
}

CliOption CliCommand::space(const std::string& name, double& value, const std::string& help,
                            Scalar least) const {
  return parsed_by(node_->add_option(name, value, help), "SIZE",
                   [least](const std::string& text) { return as_text(parse_space(text, least)); });
}

CliOption CliCommand::size(const std::string& name, std::uint64_t& value,
                           const std::string& help) const {
  return parsed_by(node_->add_option(name, value, help), "SIZE",
                   [](const std::string& text) { return as_text(parse_size(text)); });
}

CliOption CliCommand::duration(const std::string& name, Duration& value, const std::string& help,
                               const DurationLimits& limits) const {
  const auto parse = [limits](const std::string& text) -> Result<Duration> {
    const auto time = limits.takes_time ? parse_utc_time(text) : std::nullopt;
    if (!time) return parse_duration(text);
    const Duration age = wall_now() - *time;
    if (age > Duration{}) return std::min(age, limits.most);
    return Error{Errc::invalid_argument,
                 "'" + text + "' is in the future; times without an offset are UTC"};
  };
  const auto problem_of = [limits, parse](const std::string& text) -> std::string {
    const auto duration = parse(text);
    if (!duration) return duration.error().context;
    const bool is_zero = *duration == Duration{} && limits.takes_zero;
    if (is_zero || (*duration >= limits.least && *duration <= limits.most)) return "";
    return fmt::format(
        "'{}' is too {}; it is {}from {} to {}", text, *duration < limits.least ? "short" : "long",
        limits.takes_zero ? "0s or " : "", to_text(limits.least), to_text(limits.most));
  };
  const auto store = [&value, parse](const std::string& text) { value = *parse(text); };
  return CliOption(node_->add_option_function<std::string>(name, store, help)
                       ->check(problem_of)
                       ->type_name("DURATION")
                       ->default_str(to_text(value)));
}

CliOption CliCommand::each(const std::string& name, std::function<void(const std::string&)> take,
                           const std::string& help) const {
  const auto take_all = [take = std::move(take)](const std::vector<std::string>& values) {
    std::ranges::for_each(values, take);
  };
  return CliOption(
             node_->add_option_function<std::vector<std::string>>(name, take_all, help)->take_all())
      .one_at_a_time();
}

CliOption CliCommand::flag(const std::string& name, bool& value, const std::string& help) const {
  return CliOption(node_->add_flag(name, value, help));
}

void CliCommand::note_given(std::vector<std::string>& names) const {
  node_->final_callback([node = node_, &names] {
    for (const CLI::Option* option : node->get_options()) {
      if (option->count() > 0) names.push_back(option->get_name());
    }
  });
}

int run_program(int argc, char** argv) {
  CliNode program("Run programs and jobs on many machines as if they were one.", "cluster");
  program.formatter(std::make_shared<HelpText>());
  program.set_version_flag("--version", "cluster " CLUSTER_VERSION);
  program.require_subcommand(1);
  add_commands(CliCommand(&program));
  std::vector<std::string> words(argv + std::min(argc, 1), argv + argc);
  if (!words.empty() && words.front() == "version") words = {"--version"};
  if (!words.empty() && words.front() == "help") {
    words.erase(words.begin());
    words.push_back("--help");
  }
  const std::string first = words.empty() ? "" : words.front();
  const auto known = names_in(program);
  const bool is_known = std::ranges::find(known, first) != known.end();
  if (!first.empty() && !first.starts_with("-") && !is_known) {  // Also if --help follows it.
    complain(unknown_command(first, known) + " (see `cluster --help`)");
    return 2;
  }
  try {
    std::ranges::reverse(words);  // CLI11 takes the last one first.
    program.parse(std::move(words));
  } catch (const CLI::Success& success) {  // --help, --version
    std::ostringstream text;
    const int code = program.exit(success, text, text);
    std::cout << with_called_name(text.str());
    return code;
  } catch (const CLI::ParseError& error) {
    return usage_error(program, error);
  }
  return static_cast<const CliNode&>(innermost(program)).run();
}

// The types of values that options can have.
template CliOption CliCommand::option(const std::string&, std::string&, const std::string&) const;
template CliOption CliCommand::option(const std::string&, std::optional<std::string>&,
                                      const std::string&) const;
template CliOption CliCommand::option(const std::string&, std::vector<std::string>&,
                                      const std::string&) const;
template CliOption CliCommand::number(const std::string&, std::uint16_t&, const std::string&,
                                      std::uint64_t, std::uint64_t) const;
template CliOption CliCommand::number(const std::string&, std::uint32_t&, const std::string&,
                                      std::uint64_t, std::uint64_t) const;
template CliOption CliCommand::number(const std::string&, std::uint64_t&, const std::string&,
                                      std::uint64_t, std::uint64_t) const;
template CliOption CliCommand::number(const std::string&, std::optional<std::uint32_t>&,
                                      const std::string&, std::uint64_t, std::uint64_t) const;
template CliOption CliCommand::number(const std::string&, std::optional<std::uint64_t>&,
                                      const std::string&, std::uint64_t, std::uint64_t) const;
template CliOption CliCommand::number(const std::string&, std::vector<std::uint64_t>&,
                                      const std::string&, std::uint64_t, std::uint64_t) const;
template CliOption CliCommand::amount(const std::string&, double&, const std::string&, Scalar,
                                      Scalar) const;
template CliOption CliCommand::amount(const std::string&, std::optional<double>&,
                                      const std::string&, Scalar, Scalar) const;

}  // namespace cluster::app
