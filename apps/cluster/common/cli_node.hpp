// A command as CLI11 knows it. Only cli.cpp, which builds commands, and program.cpp, which runs
// them, include this header.
#pragma once

#include <CLI/CLI.hpp>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "command_tree.hpp"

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

  // Like `App::parse`, but each value reaches its option as it is written. Call it only once.
  void parse_literally(std::vector<std::string> words);
  std::vector<std::string> unused_words() const;  // No option or argument has taken these.
  // After parsing, gives the values of another command's option to one of this program.
  static void copy_values(const CLI::Option& from, CLI::Option& to);

  std::function<int()> run;
  std::function<std::string()> prepare;  // See `CliCommand::before_run`.
  std::string about_extra_argument;
  std::set<std::string> names_only;  // The help lists only the names of these groups' commands.
  std::map<const CLI::Option*, OptionInfo> notes;  // CLI11 does not store these.
};

}  // namespace cluster::app
