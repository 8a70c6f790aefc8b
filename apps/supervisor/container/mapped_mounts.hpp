// Id-mapped bind mounts: files have the same owners in the container as on the machine, although
// the container's users have other ids there.
//
// Only the machine's root can map a mount, so the supervisor opens them before it starts the first
// process, which inherits them, and maps them once that process has its user namespace.
#pragma once

#include <sys/types.h>

#include <string>
#include <vector>

#include "agentlib/container/plan.hpp"
#include "base/files/owned_file.hpp"

class MappedMounts {
 public:
  explicit MappedMounts(const cluster::agentlib::ContainerPlan& plan) : plan_(plan) {}
  MappedMounts(const MappedMounts&) = delete;
  MappedMounts& operator=(const MappedMounts&) = delete;
  ~MappedMounts();

  // Returns false and sets `problem` and errno if a source cannot be opened.
  bool open(std::string& problem);
  // A file system that cannot map ids stays as it is, with a warning to `warnings`.
  void map_to(pid_t process, int warnings) const;
  // Has one for each mount of the plan; -1: it is not mapped.
  const std::vector<int>& trees() const { return trees_; }
  // The result of `open_inverse_ids` for a plan with host users.
  int inverse_ids() const { return inverse_ids_.get(); }

 private:
  const cluster::agentlib::ContainerPlan& plan_;
  std::vector<int> trees_;
  cluster::agentlib::OwnedFile inverse_ids_;
};
