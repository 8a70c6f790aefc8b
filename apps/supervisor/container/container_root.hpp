// The file systems that a task in a container sees.
//
// Paths of the machine are opened before the new root is entered, and paths of the container are
// resolved after it. So no link in an image leads to a file of the machine.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "agentlib/process/run_files.hpp"
#include "container/mapped_mounts.hpp"
#include "launch_report.hpp"

class ContainerRoot {
 public:
  ContainerRoot(const cluster::agentlib::LaunchOrder& order, const LaunchReport& report)
      : order_(order), plan_(*order.container), report_(report) {}

  // Opens everything that the plan takes from the machine. Needs the agent's user, in a mount
  // namespace of the task's own.
  void open(const MappedMounts& mapped);
  // Enters the new root and mounts everything in it. Call it as the superuser of the namespaces.
  // If the plan has hooks, `on_mounted` runs with the machine's root, and the new one at
  // `hook_root`.
  void enter(const std::function<void()>& on_mounted);

 private:
  int open_source(const cluster::agentlib::MountPlan& mount) const;
  int clone_source(int source, const cluster::agentlib::MountPlan& mount) const;
  int complete_tree(int opened, const cluster::agentlib::MountPlan& mount) const;
  void attach_mounts() const;
  void make_links() const;
  void unshift(int ids);
  int open_directory(const std::string& path) const;
  int open_in_sandbox(const std::string& path) const;
  void mount_root() const;
  void mount_overlay() const;
  int enter_root_for_now() const;
  void replace_root(const char* path) const;
  void make_secrets();
  void attach(int tree, const std::string& target) const;
  void attach_in_sandbox(int tree, const std::string& target) const;
  void make_volume(const std::string& path) const;
  void mask(const std::string& path) const;
  void protect(const std::string& path) const;
  void enter_directory() const;
  bool may_create(const std::string& path) const;

  const cluster::agentlib::LaunchOrder& order_;
  const cluster::agentlib::ContainerPlan& plan_;
  const LaunchReport& report_;
  std::vector<int> trees_;    // One for each mount of the plan; -1: left out.
  std::vector<int> layers_;   // Directories, the lowest first.
  std::vector<int> secrets_;  // One for each secret of the order; -1: it is not a file.
  int upper_ = -1;
  int work_ = -1;
};
