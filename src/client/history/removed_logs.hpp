// Sums up the logs that a search could not read because agents have removed them.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "api/wire/agent_history_messages.hpp"

namespace cluster::calls {

class RemovedLogs {
 public:
  // Takes a row with `removed_tasks`.
  void on_gap(const AgentId&, const wire::LoggedTask&);
  // The agent has no log of a task that ran there. `ended_at` is 0 if it is not known.
  void on_missing(const AgentId&, const wire::LoggedTask&, WallTime ended_at);

  // Returns one warning about all that was added since the last call, except for jobs whose missing
  // output is older than `since`.
  std::optional<std::string> take_warning(WallTime since);

 private:
  struct Gap {
    std::uint64_t counted = 0;  // The agent's count, which usually includes `missing`.
    std::set<TaskId> missing{};
    WallTime until{};
  };
  Gap& gap_of(const AgentId&, const wire::LoggedTask&, WallTime until);

  std::map<std::pair<std::string, AgentId>, Gap> gaps_;  // By job or framework.
};

}  // namespace cluster::calls
