#include "api/lists/task_lists.hpp"

#include "api/lists/json/object_json.hpp"
#include "api/lists/lists.hpp"
#include "api/model/agent_network.hpp"
#include "api/wire/spec_codec.hpp"
#include "base/field_json.hpp"
#include "base/text/json_text.hpp"
#include "cluster/client/listings.hpp"

namespace cluster {
namespace {

// The leader formats each changed task, so tables are built from its rows, which share their ids.
wire::TaskRow wire_row_of(const TaskInfo& task) {
  wire::TaskRow row{
      .key = {FrameworkId(task.framework), TaskId(task.id)},
      .name = task.name,
      .agent = AgentId(task.agent),
      .hostname = task.hostname,
      .agent_endpoint = task.agent_endpoint.value_or(Endpoint()),
      .resources = task.resources,
      .status = {.state = task.state,
                 .exit = task.exit,
                 .reason = task.reason,
                 .message = task.message,
                 .at = task.updated_at,
                 .healthy = task.healthy,
                 .ready = task.ready,
                 .data = task.data,
                 .totals = task.totals},
      .why = task.why,
      .launched_at = task.launched_at,
      .standing = {.role = task.role, .task_class = task.task_class, .priority = task.priority},
      .why_typed = task.detail};
  row.input = task.input;
  if (!task.job.empty()) row.job = JobRef{JobId(task.job), task.stage, task.index, task.attempt};
  return row;
}

}  // namespace

TaskInfo operators::info_of(const wire::TaskRow& row) {
  const JobRef job = row.job.value_or(JobRef());
  return {.id = row.key.task.value(),
          .framework = row.key.framework.value(),
          .name = row.name,
          .state = row.status.state,
          .why = row.why,
          .exit = row.status.exit,
          .reason = row.status.reason,
          .message = row.status.message,
          .healthy = row.status.healthy,
          .ready = row.status.ready,
          .job = job.job.value(),
          .stage = job.stage,
          .index = job.index,
          .attempt = job.attempt,
          .role = row.standing.role,
          .task_class = row.standing.task_class,
          .priority = row.standing.priority,
          .resources = row.resources,
          .agent = row.agent.value(),
          .hostname = row.hostname,
          .agent_endpoint =
              row.agent_endpoint.port == 0 ? std::nullopt : std::optional(row.agent_endpoint),
          .launched_at = row.launched_at,
          .updated_at = row.status.at,
          .data = row.status.data,
          .totals = row.status.totals,
          .address = row.address == 0 ? "" : task_address_text(row.address),
          .detail = wire::typed_reason_of(row),
          .input = row.input};
}

TaskDescription operators::description_of(const wire::TaskAnswer& answer) {
  TaskDescription task{.info = info_of(answer.row)};
  task.info.role = answer.role;
  if (!answer.spec.empty()) {
    if (auto spec = wire::decode_task_spec(answer.spec.view())) task.spec = *std::move(spec);
  }
  for (const auto& step : answer.steps) task.history.push_back({step.state, step.at});
  for (const auto& span : answer.spans) task.launch.push_back({span.name, span.begins, span.ends});
  return task;
}

Listing list_of(const std::vector<TaskInfo>& tasks, WallTime now) {
  wire::TaskRows rows;
  rows.rows.reserve(tasks.size());
  for (const TaskInfo& task : tasks) rows.rows.push_back(wire_row_of(task));
  return operators::list_of(rows, now);
}

std::string to_json(const TaskDescription& task) {
  wire::TaskAnswer answer{.row = wire_row_of(task.info), .role = task.info.role};
  if (task.spec) answer.spec = wire::encode(*task.spec);
  for (const auto& step : task.history)
    answer.steps.push_back({.state = step.state, .at = step.at});
  for (const auto& phase : task.launch)
    answer.spans.push_back({phase.name, phase.begins, phase.ends});
  return operators::to_json(answer);
}

std::string operators::to_json(const wire::TaskAnswer& answer) {
  return printed(json_of(answer), 2);
}

}  // namespace cluster
