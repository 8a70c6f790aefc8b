// The directory of a machine that `create` or `join` has set up. Beside the node's own files it has
// node.conf, with one option on each line, and node.lock.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "cli.hpp"
#include "cluster/result.hpp"
#include "process.hpp"

namespace cluster::app {

class MachineDirectory {
 public:
  // An empty path selects the default. Nothing is created yet.
  explicit MachineDirectory(const std::string& path);
  MachineDirectory(const MachineDirectory&) = delete;
  MachineDirectory& operator=(const MachineDirectory&) = delete;
  ~MachineDirectory();

  const std::string& path() const { return path_; }
  std::string agent_path() const { return path_ + "/agent"; }
  std::string ingress_path() const { return path_ + "/ingress"; }
  std::string options_path() const { return path_ + "/node.conf"; }

  // True if it has nothing but what an interrupted enrollment leaves.
  bool is_unused() const;

  // Creates the directory, and keeps other `create`, `join` and `leave` commands away.
  Result<void> begin_change();
  void end_change();
  Result<void> mark_running();  // Until this object is destroyed.
  // Returns the other process that runs the node. Requires `begin_change`.
  std::optional<Process> running_node() const;

  Result<std::vector<std::string>> read_options() const;  // Empty if there is no file.
  Result<void> write_options(const std::vector<std::string>& words) const;

  // Deletes everything. After an interruption, node.conf still marks the rest.
  Result<void> remove() const;

 private:
  Result<void> lock(int byte, const std::string& holder);

  std::string path_;
  int lock_file_ = -1;  // Closing any other descriptor of this file would release the locks.
};

void add_machine_directory(CliCommand, std::string& path);

}  // namespace cluster::app
