// Makes the row of a task from its record and its latest status. Pure.
#pragma once

#include "api/model/records.hpp"
#include "api/wire/task_messages.hpp"

namespace cluster::operators {

inline TaskState shown_state(const TaskRecord& record, const TaskStatus& status) {
  return record.kill_requested && !is_terminal(status.state) ? TaskState::killing : status.state;
}

// It lacks the standing, and the name and endpoint of the agent.
wire::TaskRow row_of_task(const TaskRecord&, const TaskStatus&);

}  // namespace cluster::operators
