// Identifies this copy of an agent's directory by facts that copying does not preserve.
#pragma once

#include <string>

#include "agentlib/limits/cgroup.hpp"
#include "api/model/agent_holder.hpp"
#include "runtime/private_descriptor.hpp"

namespace cluster::agentlib {

// The checkpoint must be open. The result is empty if the file system does not answer.
AgentHolder holder_of_directory(const std::string& directory);

// Marks an agent's cgroups as in use. A copy of the agent on this machine has the same ones.
class LocalAgentMark {
 public:
  explicit LocalAgentMark(const Cgroups*);             // Null: the agent has none.
  bool is_duplicate() const { return is_duplicate_; }  // Another agent had the mark first.

 private:
  runtime::PrivateDescriptor socket_;
  bool is_duplicate_ = false;
};

}  // namespace cluster::agentlib
