// Decides which user of a container is the user of a rootless agent on the machine (ADR 0048).
#pragma once

#include <string>
#include <vector>

#include "agentlib/container/rootless_ids.hpp"
#include "api/images/image.hpp"
#include "cluster/result.hpp"
#include "cluster/task.hpp"

namespace cluster::agentlib {

// Serves the containers of one task, the main one first. The methods block.
class KeptIdsChoice {
 public:
  // Create it before the task's new volumes. `directory` holds the persistent volumes.
  KeptIdsChoice(const TaskSettings& task, const std::string& directory);

  // Also replaces the image's layers by those that fit the result, and converts the files in
  // `writable_layer` unless that is empty.
  Result<KeptIds> choose(const TaskSpec& container, Image& image, const std::string& writable_layer,
                         const PrepareCall& call);

 private:
  // Returns the ids that the tasks which share its files keep; none if the container cannot.
  KeptIds shared_ids(const TaskSpec& container, const Accounts&) const;
  bool has_files_of(std::uint32_t owner) const;

  std::vector<std::string> binds_;
  std::vector<std::string> volumes_;  // These existed before the task.
  bool uses_own_files_ = false;       // The task mounts files of the agent's user.
  bool is_first_ = true;
  KeptIds of_main_;
};

}  // namespace cluster::agentlib
