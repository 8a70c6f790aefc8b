#include "api/lists/lists.hpp"

#include <algorithm>
#include <chrono>
#include <cmath>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "api/lists/cells.hpp"
#include "api/lists/text.hpp"
#include "api/lists/work_cells.hpp"
#include "api/model/agent_resources.hpp"
#include "api/model/group_names.hpp"
#include "api/model/holdings.hpp"
#include "base/task/task_settings_fields.hpp"

namespace cluster::operators {
namespace {

Cell exit_cell(const TaskStatus& status) {
  if (!status.exit) return Cell::none();
  if (status.exit->signal != 0) {
    return Cell::number(128 + status.exit->signal, "signal " + std::to_string(status.exit->signal));
  }
  return Cell::number(status.exit->code);
}

Cell state_cell(const wire::TaskRow& row) {
  const TaskStatus& status = row.status;
  if (row.agent.empty() && !is_terminal(status.state)) return "waiting";
  const std::string state(to_string(status.state));
  return {state, status.ready == false ? state + ", not ready" : state};
}

Cell truth_cell(const std::optional<bool>& value) {
  return value ? Cell::truth(*value) : Cell::none();
}

Cell why_cell(const wire::TaskRow& row) {
  if (!row.why.empty()) return row.why;
  if (row.status.message.empty() || row.status.message == row.status.reason) {
    return row.status.reason;
  }
  // The message "replaced by version 3" includes its reason.
  if (row.status.reason.empty() || row.status.message.starts_with(row.status.reason + " "))
    return row.status.message;
  return row.status.reason + ": " + row.status.message;
}

}  // namespace

Listing list_of(const wire::TaskRows& tasks, WallTime now) {
  work_cells::StandingColumns columns;
  for (const wire::TaskRow& row : tasks.rows) columns.add(row.standing);
  Listing list({{"id", "TASK"},
                {"framework", ""},
                {"name", "NAME"},
                {"state", "STATE"},
                columns.role(),
                columns.task_class(),
                columns.priority(),
                {"exit", "EXIT"},
                {"job", ""},
                {"stage", ""},
                {"index", ""},
                {"attempt", ""},
                {"agent", ""},
                {"hostname", "HOST"},
                {"agent_endpoint", ""},
                {"resources", "RESOURCES"},
                {"launched", "AGE"},
                {"updated", ""},
                {"reason", ""},
                {"why", "WHY"},
                {"healthy", ""},
                {"ready", ""}});
  for (const wire::TaskRow& row : tasks.rows) {
    const TaskStatus& status = row.status;
    const auto of_job = [&](std::uint32_t JobRef::*field) {
      return row.job ? Cell::number((*row.job).*field) : Cell::none();
    };
    list.add({row.key.task.value(),
              row.key.framework.value(),
              row.name,
              state_cell(row),
              row.standing.role,
              work_cells::text_or_none(row.standing.task_class),
              number_cell(row.standing.priority),
              exit_cell(status),
              row.job ? Cell(row.job->job.value()) : Cell::none(),
              of_job(&JobRef::stage),
              of_job(&JobRef::index),
              of_job(&JobRef::attempt),
              row.agent.value(),
              row.hostname,
              row.agent_endpoint.port == 0 ? "" : to_string(row.agent_endpoint),
              row.resources.to_string(),
              row.launched_at == WallTime{} ? Cell::none() : time_cell(row.launched_at, now),
              status.at == WallTime{} ? Cell::none() : Cell(iso_text(status.at)),
              status.reason,
              why_cell(row),
              truth_cell(status.healthy),
              truth_cell(status.ready)});
  }
  return list;
}

}  // namespace cluster::operators
