// Keeps the machine's packet filter in line with `allow_from`.
//
// The rules follow from files alone (guard_records.hpp), so the agent and each supervisor can make
// them anew, one at a time. A supervisor does so before its task starts, and needs no agent for it.
// Functions that return a text return what went wrong, or nothing. All of them block.
//
// The supervisor uses this too, so it depends only on the standard library and the system.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "agentlib/guard/guard_records.hpp"

namespace cluster::agentlib {

inline constexpr const char* guard_setup_file = "setup";

std::string guard_directory(const std::string& agent_directory);
std::string guard_table(const std::string& agent_directory);
// Returns the cgroup that a task gets where its own ones are those of cgroup v1.
std::string guard_cgroup(const GuardSetup&, const std::string& run_directory);

// None: no agent of this directory could carry out `allow_from`.
std::optional<GuardSetup> read_guard_setup(const std::string& agent_directory);
// True if some `allow_from` has this name.
bool is_allowed_somewhere(const std::string& agent_directory, const std::string& name);
// True if the agent should have its table now.
bool has_guard_rules(const std::string& agent_directory);

// The masters send this to the agent.
struct GuardNews {
  bool is_all = false;  // Names that `clients` does not have are allowed nowhere.
  std::map<std::string, GuardPlaces> clients{};   // Empty: the name is allowed nowhere.
  std::map<std::string, GuardPlaces> machines{};  // By the directories of this agent's instances.
  std::optional<GuardPlaces> gates{};             // None: as before.
};

// Stores the news, and makes the rules anew if they differ from the last ones, or with `is_lost`.
std::string update_guard(const std::string& agent_directory, const GuardNews&, bool is_lost);

// Forgets what the masters have told, and tasks without a supervisor. No rules remain, unless an
// instance with `allow_from` still runs.
void close_guard(const std::string& agent_directory);

// The part that one task has in the rules.
class TaskGuard {
 public:
  explicit TaskGuard(std::string run_directory);

  // Call it before the task enters `cgroups`, and again after its start: its name may have become
  // allowed meanwhile. The task must not start after a failure.
  std::string enter(const std::vector<std::string>& cgroups);
  // Call it instead when the task's own network is connected, which `network` is a descriptor of.
  std::string enter_network(int network);
  // Call it when no process of the task is left, and before others can get its ports and address.
  void leave();

 private:
  bool has_rules() const;

  const std::string run_;
  const std::string agent_;
  std::optional<GuardedTask> task_;  // None: the rules do not concern it.
  bool has_entered_ = false;
};

// Runs nft with a file of commands.
std::string run_nft(const GuardSetup&, const std::string& options, const std::string& file);

}  // namespace cluster::agentlib
