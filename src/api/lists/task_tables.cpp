// The field tables of tasks.
#include "api/lists/json/object_json.hpp"
#include "api/lists/tables.hpp"
#include "api/wire/spec_codec.hpp"
#include "base/field_json.hpp"
#include "base/task/task_settings_fields.hpp"
#include "base/task/task_settings_json.hpp"

namespace cluster::operators {
namespace {

WithText<std::string> shown_task_state(const wire::TaskRow& row) {
  const TaskStatus& status = row.status;
  if (row.agent.empty() && !is_terminal(status.state)) return {"waiting", ""};
  const std::string state(to_string(status.state));
  return {state, status.ready == false ? state + ", not ready" : state};
}

std::string why_of_task(const wire::TaskRow& row) {
  if (!row.why.empty()) return row.why;
  if (row.status.message.empty() || row.status.message == row.status.reason) {
    return row.status.reason;
  }
  // The message "replaced by version 3" includes its reason.
  if (row.status.reason.empty() || row.status.message.starts_with(row.status.reason + " "))
    return row.status.message;
  return row.status.reason + ": " + row.status.message;
}

template <class T>
auto of_job(T JobRef::*member) {
  return [member](const wire::TaskRow& row) {
    return row.job ? std::optional((*row.job).*member) : std::nullopt;
  };
}

std::optional<TaskSpec> decoded_spec(const wire::TaskAnswer& task) {
  if (task.spec.empty()) return std::nullopt;
  auto spec = wire::decode_task_spec(task.spec.view());
  return spec ? std::optional(*std::move(spec)) : std::nullopt;
}

std::vector<std::string> container_names(const wire::TaskAnswer& task) {
  std::vector<std::string> names;
  if (const auto spec = decoded_spec(task)) {
    for (const TaskContainer& container : spec->settings.containers)
      names.push_back(container.name);
  }
  return names;
}

const FieldTable<wire::TaskSpan>& task_span_table() {
  using Row = wire::TaskSpan;
  static const auto& table =
      *new FieldTable<Row>("TaskSpan", "A phase of a task's launch.",
                           {{"name", &Row::name}, {"begins", &Row::begins}, {"ends", &Row::ends}});
  return table;
}

const FieldTable<TaskSpec>& task_spec_table() {
  using Row = TaskSpec;
  static const auto& table = *new FieldTable<Row>(
      "ShownTaskSpec", "What a task runs. `settings` has the keys of job files.",
      {{command_table(), &Row::command},
       {"labels", &Row::labels},
       {"kill_grace", [](const Row& row) { return to_text(row.kill_grace); }},
       {"settings", [](const Row& row) { return RawJson{to_shown_json(row.settings)}; }}});
  return table;
}

}  // namespace

std::string command_text(const Command& command) {
  if (!command.shell.empty()) return command.shell;
  std::string text;
  for (const std::string& part : command.argv) {
    const bool is_plain = !part.empty() && part.find_first_of(" \t\n\"'$\\") == std::string::npos;
    text += text.empty() ? "" : " ";
    text += is_plain ? part : "'" + part + "'";
  }
  return text;
}

const FieldTable<TypedReason>& typed_reason_table() {
  using Row = TypedReason;
  static const auto& table =
      *new FieldTable<Row>("TypedReason", "", {{"name", &Row::name}, {"values", &Row::values}});
  return table;
}

const FieldTable<Command>& command_table() {
  using Row = Command;
  static const auto& table = *new FieldTable<Row>{{"command", command_text},
                                                  {"shell", &Row::shell, omit_empty},
                                                  {"argv", &Row::argv, omit_empty},
                                                  {"environment", &Row::environment}};
  return table;
}

const FieldTable<wire::TaskRow>& task_row_table() {
  using Row = wire::TaskRow;
  static const auto& table = *new FieldTable<Row>(
      "TaskRow", "A task, or an instance that waits for its launch.",
      {{"id", [](const Row& row) { return row.key.task; }, "TASK"},
       {"framework", [](const Row& row) { return row.key.framework; }},
       {"name", &Row::name, "NAME"},
       {"state", shown_task_state, "STATE"},
       {standing_table<wire::TaskStanding>(), &Row::standing},
       {"exit", [](const Row& row) { return shown_exit(row.status.exit); }, "EXIT"},
       {"job", of_job(&JobRef::job)},
       {"stage", of_job(&JobRef::stage)},
       {"index", of_job(&JobRef::index)},
       {"attempt", of_job(&JobRef::attempt)},
       {"agent", &Row::agent},
       {"hostname", &Row::hostname, "HOST"},
       {"agent_endpoint",
        [](const Row& row) {
          return row.agent_endpoint.port == 0 ? "" : to_string(row.agent_endpoint);
        }},
       {"resources", &Row::resources, "RESOURCES"},
       {"launched",
        [](const Row& row, WallTime now) {
          return null_unless(row.launched_at != WallTime(), with_age(row.launched_at, now));
        },
        "AGE"},
       {"updated",
        [](const Row& row) { return null_unless(row.status.at != WallTime(), row.status.at); }},
       {"reason", [](const Row& row) { return row.status.reason; }},
       {"input", [](const Row& row) { return null_unless(!row.input.empty(), row.input); },
        HeadingIfAny("INPUT", [](const Row& row) { return !row.input.empty(); })},
       {"why", why_of_task, "WHY"},
       {"healthy", [](const Row& row) { return row.status.healthy; }},
       {"ready", [](const Row& row) { return row.status.ready; }},
       {"detail",
        [](const Row& row) {
          TypedReason reason = wire::typed_reason_of(row);
          return reason.empty() ? std::nullopt : std::optional(std::move(reason));
        },
        typed_reason_table()}});
  return table;
}

const FieldTable<wire::TaskRow>& task_report_table() {
  using Row = wire::TaskRow;
  const OnlyIf measured([](const Row& row) { return row.status.totals.has_value(); });
  static const auto& table = *new FieldTable<Row>{
      {task_row_table()},
      {"signal", [](const Row& row) { return shown_signal(row.status.exit); }, omit_empty},
      {"memory_peak_bytes", [](const Row& row) { return row.status.totals->memory_peak_bytes; },
       measured},
      {"cpu_seconds",
       [](const Row& row) {
         return std::chrono::duration<double>(row.status.totals->cpu_time).count();
       },
       measured},
      {"message", [](const Row& row) { return row.status.message; }, omit_empty},
      {"data_bytes",
       [](const Row& row) { return null_unless(!row.status.data.empty(), row.status.data.size()); },
       omit_empty}};
  return table;
}

const FieldTable<TaskDetails::Step>& task_step_table() {
  using Row = TaskDetails::Step;
  static const auto& table = *new FieldTable<Row>(
      "TaskStep", "When a task entered a state.",
      {{"state", [](const Row& row) { return to_string(row.state); }}, {"at", &Row::at}});
  return table;
}

const FieldTable<wire::TaskAnswer>& task_details_table() {
  using Row = wire::TaskAnswer;
  static const auto& table = *new FieldTable<Row>(
      "TaskDetails", "A task with its history.",
      {{task_report_table(), &Row::row},
       {"role", &Row::role},
       {"steps", &Row::steps, task_step_table()},
       {"spans", &Row::spans, task_span_table()},
       {"containers", container_names},
       {"spec", decoded_spec, task_spec_table()},
       {"result", [](const Row& task) { return task.row.job ? task.row.status.data.view() : ""; },
        omit_empty}});
  return table;
}

Listing list_of(const wire::TaskRows& tasks, WallTime now) {
  return task_row_table().list(tasks.rows, now);
}

Json json_of(const wire::TaskAnswer& task) {
  // Only the HTTP API shows the result.
  static const auto& table =
      *new FieldTable<wire::TaskAnswer>{{task_details_table(), std::identity(), {"result"}}};
  return json_from<Json>(table.json(task));
}

}  // namespace cluster::operators
