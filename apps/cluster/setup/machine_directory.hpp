// The directory of a machine that `create` or `join` has set up. Beside the node's own files it has
// node.conf, with one option on each line, its copy node.conf.running, and node.lock.
#pragma once

#include <optional>
#include <string>

#include "cli.hpp"
#include "cluster/node_settings.hpp"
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
  Result<void> mark_running(const NodeSettings&);  // Until this object is destroyed.
  // Returns the other process that runs the node.
  std::optional<Process> running_node() const;

  Result<void> check_is_set_up() const;
  // Returns the settings with which the running node has started, if it has noted them.
  std::optional<NodeSettings> running_settings() const;

  // Deletes everything. After an interruption, node.conf still marks the rest.
  Result<void> remove() const;

 private:
  Result<void> lock(int byte, const std::string& holder);

  std::string path_;
  int lock_file_ = -1;  // Closing any other descriptor of this file would release the locks.
};

void add_machine_directory(CliCommand, std::string& path);

}  // namespace cluster::app
