// Starts, finds and ends the daemons of a local cluster. They run in the background and are found
// again by the files that they have open.
#pragma once

#include <sys/types.h>

#include <chrono>
#include <compare>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "cluster/result.hpp"
#include "cluster/types.hpp"

namespace cluster::app {

// Identifies a process. The start time distinguishes it from a later one with the same number.
struct Process {
  pid_t pid = 0;
  std::uint64_t start_time = 0;  // Field 22 of /proc/PID/stat.
};

// Returns the start time of a running process. None if there is no such process or it is a zombie.
std::optional<std::uint64_t> start_time_of(pid_t pid);
bool is_alive(const Process&);

// Identifies a file or directory, whatever its path is.
using FileId = std::pair<dev_t, ino_t>;

// A file and the directory that contains it. A file alone is not enough to recognize a cluster's
// directory, because a hard-linked copy (`cp -al`) contains the same files.
struct PlacedFile {
  FileId file;
  FileId folder;
  friend auto operator<=>(const PlacedFile&, const PlacedFile&) = default;
};

// Returns true if the process has a file open that it opened in `directory`, even if the directory
// was moved since. False if the system hides the process' open files.
bool has_file_open_in(const Process&, const std::string& directory);
// Returns true if the process' first argument is a path of `directory`.
bool is_called_with(const Process&, const std::string& directory);

// The processes `cluster master` and `cluster agent` that this user had running when the object was
// created.
class DaemonProcesses {
 public:
  DaemonProcesses();

  // Returns the process that runs `command` and has one of `files` open. It is found even if its
  // directory was moved, but not through a copy of the directory. If the system hides the process'
  // open files, `recorded` is used instead.
  std::optional<Process> find(const std::string& command, const std::vector<std::string>& files,
                              const Process& recorded) const;

 private:
  struct Entry {
    Process process;
    std::string command;
    bool is_starting = false;  // It may become a daemon; `files` has only its standard output.
    bool is_hidden = false;    // The system hides which files it has open.
    std::set<PlacedFile> files;
  };
  std::vector<Entry> entries_;
};

// Starts this program with `arguments` in its own session and in `directory`. Its output is
// appended to `log_file`, which must be an absolute path.
Result<Process> spawn_detached(const std::vector<std::string>& arguments,
                               const std::string& directory, const std::string& log_file);

// Never signals a later process with the same number. Ignores processes that have ended.
void send_signal(const Process&, int signal);

// Waits until all processes have ended and released their files, locks and ports. Returns those
// that have not ended at `until`. A killed process may keep its ports for a moment as a zombie.
std::vector<Process> wait_for_end(std::vector<Process>,
                                  std::chrono::steady_clock::time_point until);

// Waits for the processes and kills those that do not end in time. Returns how many were killed.
std::size_t end_all(const std::vector<Process>&, Duration timeout);

}  // namespace cluster::app
