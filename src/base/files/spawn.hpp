// Starts programs as child processes. By default, a child inherits everything that exec keeps.
//
// The supervisor uses this too, so it depends only on the standard library and the system.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace cluster {

struct Spawn {
  // These may stand for a descriptor in `files`.
  static constexpr int inherited = -2;
  static constexpr int null_input = -3;   // /dev/null, open for reading.
  static constexpr int null_output = -4;  // For writing.
  static constexpr int null_file = -5;    // For both.

  enum class Signals : std::uint8_t {
    inherited,
    unblocked,  // A signal that this process ignores stays ignored.
    reset,      // All are unblocked and have their default actions.
    blocked,
  };

  std::vector<std::string> arguments;  // The first is the program.
  bool searches_path = false;          // A program without "/" is looked up in this process's PATH.
  std::optional<std::vector<std::string>> environment{};  // "NAME=value". None: this process's.
  std::vector<int> files{};                               // They become its descriptors 0, 1, ...
  bool closes_other_files = false;
  Signals signals = Signals::inherited;
  bool has_own_group = false;

  // Returns the child, which the caller must reap, or -1 with errno.
  pid_t start() const;
};

// Waits for a child's end and returns its status as waitpid does. Returns nothing if the status is
// lost because the host reaps all children.
std::optional<int> reap_child(pid_t child);

// Returns the list that execve takes. It points into `texts`.
std::vector<char*> exec_pointers(const std::vector<std::string>& texts);

}  // namespace cluster
