// The commands of the program as plain data, for code that examines a command line without CLI11.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace cluster::app {

// Shells offer these names as the value of an option or argument.
enum class Names : std::uint8_t {
  files,
  directories,
  contexts,
  services,
  jobs,
  schedules,
  tasks,
  agents,
  frameworks,
  roles,
  reservations,
  secrets,
  tokens,
  volumes,
  members,
  stages  // The argument `job` names their job.
};

struct OptionInfo {
  std::vector<std::string> names{};  // "-m", "--masters". An argument has one, without dashes.
  std::string help{};
  bool takes_value = false;
  bool is_text = false;  // Its value is no number, size or duration.
  bool is_list = false;
  bool is_required = false;
  bool is_shared_wait = false;  // `CliCommand::wait` has added it.
  std::vector<std::string> choices{};
  std::vector<Names> completes{};
};

struct CommandInfo {
  std::string name{};
  std::string help{};
  bool is_group = false;  // It does nothing without a subcommand.
  std::vector<OptionInfo> options{};
  std::vector<OptionInfo> arguments{};
  std::vector<CommandInfo> commands{};

  // These return null if there is none.
  const OptionInfo* option(std::string_view word) const;
  const CommandInfo* command(std::string_view word) const;
  // True if the argument with this index is the name of a program that the command runs.
  bool is_program(std::size_t argument) const;
};

// Writes out what CLI11 cannot infer. A `--wait` that needs a value and is not followed by one gets
// the longest duration. `--` goes before the name of a program, whose arguments are all its own.
void make_explicit(const CommandInfo& program, std::vector<std::string>& words);

}  // namespace cluster::app
