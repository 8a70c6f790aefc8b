// Describes the commands of this program: their options, their help, and what they do.
//
// CLI11 parses the command line. It takes seconds to compile, so only cli.cpp and program.cpp
// include it.
#pragma once

#include <cstdint>
#include <functional>
#include <limits>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/resources.hpp"
#include "cluster/rules.hpp"
#include "cluster/types.hpp"
#include "command_tree.hpp"

namespace CLI {
class Option;
}

namespace cluster::app {

class CliNode;

// An option or argument of a command. Each method changes it and returns it.
class CliOption {
 public:
  CliOption(CliNode* node, CLI::Option* option) : node_(node), option_(option) {}

  CliOption required() const;
  CliOption needs(CliOption other) const;
  CliOption excludes(CliOption other) const;
  CliOption not_empty() const;   // Refuses "", which an unset variable in a script would give.
  CliOption assignment() const;  // Refuses all but NAME=VALUE.
  // Refuses a value for which the function returns a text.
  CliOption check(const std::function<std::string(const std::string&)>& problem_of) const;
  CliOption one_of(const std::vector<std::string>& values) const;
  // Says how many values follow the name. Options with a list take all words up to the next option.
  CliOption count(int least, int most) const;
  // Takes one value each time that it is given, so that -- or an argument may follow it.
  CliOption one_at_a_time() const;

  // The default follows from the name: `service` and `--job` complete services and jobs, and the
  // `name` of `secrets remove` completes secrets.
  CliOption completes(std::vector<Names>) const;
  // Shells complete these values. Unlike `one_of`, it checks nothing.
  CliOption suggests(std::vector<std::string> values) const;

  // The help shows:
  CliOption shows_default() const;  // The variable's value.
  CliOption shows_default(const std::string& text) const;
  CliOption shows_type(const std::string& name) const;
  CliOption under(const std::string& heading) const;

 private:
  CliNode* node_;
  CLI::Option* option_;
};

// The values that a duration option accepts. With `takes_zero`, 0 is allowed and has a special
// meaning.
struct DurationLimits {
  Duration least{};
  Duration most = std::chrono::hours(24 * 365 * 10);
  bool takes_zero = false;
  bool takes_time = false;  // A time in the past stands for the duration since then.
};

// Holds the value of `--wait` or `--wait=DURATION`.
struct WaitOption {
  bool is_given = false;
  Duration limit{};  // 0: none, as in `CallOptions::timeout`.

  explicit operator bool() const { return is_given; }
};

// The program itself or one of its commands. Copies stand for the same command.
//
// The methods that add options store a value in a variable of the caller, which must live until the
// command has run. Names are "-m,--masters"; a name without dashes is an argument.
class CliCommand {
 public:
  explicit CliCommand(CliNode* node) : node_(node) {}

  // Adds a command. `run` returns the exit code of the program. Without it, the command is a group,
  // of which one command must be chosen.
  CliCommand add(const std::string& name, const std::string& help,
                 std::function<int()> run = nullptr) const;
  // Adds `KINDS` and `KINDS list`, which do the same, and returns the first. `describe` adds the
  // options to each.
  CliCommand add_kind(const std::string& name, const std::string& help,
                      const std::function<int()>& run,
                      const std::function<void(CliCommand)>& describe) const;
  // Returns a command that has been added to this one.
  CliCommand command(const std::string& name) const;
  std::string path() const;  // Returns the words that call it, such as "secrets set".
  // Returns the given value of an option or argument, or an empty text.
  std::string given(const std::string& name) const;
  // Calls `prepare` if this command is the one to run. A text that it returns is a usage error.
  void before_run(std::function<std::string()> prepare) const;
  void footer(const std::string& text) const;  // The end of the help: examples and notes.
  // Completes the message about an argument too many.
  void explain_extra_argument(const std::string& text) const;
  void ignore_arguments() const;  // Accepts any options and arguments.

  // Applies `CliOption::one_at_a_time` to the options that the command has so far.
  void one_value_at_a_time() const;

  // The types are those that cli.cpp names at its end.
  template <class Text>  // std::string, or a list of them.
  CliOption option(const std::string& name, Text& value, const std::string& help) const;
  // Whole numbers accept only decimal digits.
  template <class Number>
  CliOption number(const std::string& name, Number& value, const std::string& help,
                   std::uint64_t least = 0,
                   std::uint64_t most = std::numeric_limits<std::uint64_t>::max()) const;
  // An amount has up to three decimal places.
  template <class Amount>
  CliOption amount(const std::string& name, Amount& value, const std::string& help, Scalar least,
                   Scalar most = rules::scalar_max) const;
  // MiB, or a size with its unit.
  CliOption space(const std::string& name, double& value, const std::string& help,
                  Scalar least) const;
  // Bytes, or a size with its unit such as "64MiB".
  CliOption size(const std::string& name, std::uint64_t& value, const std::string& help) const;
  // Such as "15s". The help shows the current value as the default.
  CliOption duration(const std::string& name, Duration& value, const std::string& help,
                     const DurationLimits& limits = {}) const;
  // Calls `take` with each value. The option may be repeated.
  CliOption each(const std::string& name, std::function<void(const std::string&)> take,
                 const std::string& help) const;
  CliOption flag(const std::string& name, bool& value, const std::string& help) const;

  // Adds `--json`, which every query and change has.
  CliOption json(bool& value) const;
  // Adds `--wait` and `--wait=DURATION`, which every change that takes time has.
  CliOption wait(WaitOption& value, const std::string& help) const;
  // The same for a command that waits for `limit` by default. It also accepts `--wait DURATION`,
  // and `--wait` alone sets the longest duration.
  CliOption wait(Duration& limit, const std::string& help) const;

  // Sets `names` to the options that the user has given, before the command runs: "--keep".
  void note_given(std::vector<std::string>& names) const;

  // Sets `words` to the given values of the options that the command has so far, before it runs:
  // "--port=7001". It replaces `note_given`.
  void note_words(std::vector<std::string>& words) const;

  // Begins a group of commands in the help of the program. `names_only` leaves out what they do.
  void group(const std::string& heading, bool names_only = false) const;

 private:
  CliNode* node_;
};

// Parses options that come from elsewhere than the command line. `describe` adds them.
Result<void> parse_options(std::vector<std::string> words,
                           const std::function<void(CliCommand)>& describe);

// False in a build without the APIs of other systems.
bool has_adapters();

// Adds the commands that commands.cpp lists. With `only`, it calls just the function `add_ONLY`.
void add_commands(CliCommand program, std::string_view only);

CommandInfo describe_program();

// Parses the command line and runs the command that it names. Returns the exit code.
int run_program(int argc, char** argv);

}  // namespace cluster::app
