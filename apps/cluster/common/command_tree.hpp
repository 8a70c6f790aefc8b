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
};

// Gives the longest duration to a `--wait` that needs a value and is not followed by one.
void expand_bare_wait(const CommandInfo& program, std::vector<std::string>& words);

}  // namespace cluster::app
