// Collects where the time of launches went, until an update takes it to the masters. Node thread
// only.
//
//   checkpoint -> image -> downloads -> sandbox -> start (network) -> health
//
// A stage that does not apply to the task is missing. docs/operations/operating.md explains the
// names.
#pragma once

#include <map>
#include <optional>
#include <vector>

#include "api/model/task_key.hpp"
#include "api/wire/agent_messages.hpp"

namespace cluster::agentlib {

class LaunchTrace {
 public:
  // A master has sent a new task.
  void on_received(const TaskKey& key, WallTime at) { launches_[key].received_at = at; }
  // The launcher has measured these stages.
  void add(const TaskKey& key, const std::vector<wire::TaskSpan>& stages);
  // Moves the stages that the masters do not know yet into an update that is being sent.
  void complete(wire::AgentUpdate& update, WallTime at);
  void forget(const TaskKey& key) { launches_.erase(key); }

 private:
  struct Launch {
    std::optional<WallTime> received_at{};  // Until the task is in the checkpoint.
    std::vector<wire::TaskSpan> stages{};
    std::optional<WallTime> checked_since{};  // Set while its health checks have not all passed.
  };

  std::map<TaskKey, Launch> launches_;  // Without tasks whose launch is over.
};

}  // namespace cluster::agentlib
