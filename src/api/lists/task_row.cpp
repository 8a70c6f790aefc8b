#include "api/lists/task_row.hpp"

namespace cluster::operators {

wire::TaskRow row_of_task(const TaskRecord& record, const TaskStatus& status) {
  wire::TaskRow row{.key = record.key,
                    .name = record.name,
                    .agent = record.agent,
                    .resources = record.resources,
                    .status = status,
                    .job = record.job,
                    .launched_at = record.launched_at,
                    .address = record.details->address};
  row.status.state = shown_state(record, status);
  return row;
}

}  // namespace cluster::operators
