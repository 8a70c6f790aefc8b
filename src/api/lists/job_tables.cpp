// The field tables of jobs and their stages.
#include <span>

#include "api/lists/job_lists.hpp"
#include "api/lists/json/object_json.hpp"
#include "api/lists/tables.hpp"
#include "base/field_json.hpp"
#include "base/task/task_settings_fields.hpp"
#include "base/task/task_settings_json.hpp"

namespace cluster::operators {

struct ShownJob {
  const JobInfo& info;
  JobDetails details;
  bool is_for_command = false;  // `cluster job` adds failed tasks and the settings of stages.
};

namespace {

struct ShownStage {
  const ShownJob& job;
  const StageSpec& spec;
  const StageInfo& progress;
};

// Shows how many tasks of a batch have ended: "12/1000".
WithText<std::uint64_t> shown_task_count(const JobInfo& job) {
  const JobCount& count = job.counts;
  if (job.kind == JobKind::service || count.total < 2) return {count.total, ""};
  return {count.total,
          std::to_string(count.succeeded + count.failed) + "/" + std::to_string(count.total)};
}

WithText<std::string> shown_job_message(const JobInfo& job) {
  if (job.is_held) return {job.message, job.message.empty() ? "held" : "held; " + job.message};
  if (!job.message.empty() || job.waits_for.empty()) return {job.message, ""};
  return {job.message, "waits for " + joined(job.waits_for)};
}

RawJson shown_job_settings(const ShownJob& job) {
  auto settings = json_from<Json>(to_json(job.info.spec->settings));
  if (!job.details.settings) settings.erase("on_failure");  // May contain a password.
  return {printed(settings)};
}

std::vector<ShownStage> shown_stages(const ShownJob& job) {
  std::vector<ShownStage> stages;
  for (std::size_t i = 0; i < job.info.spec->stages.size() && i < job.info.stages.size(); ++i)
    stages.push_back({job, job.info.spec->stages[i], job.info.stages[i]});
  return stages;
}

std::uint64_t waiting_in_stage(const ShownStage& stage) {
  return is_terminal(stage.job.info.state) ? 0 : stage.progress.counts.waiting;
}

std::vector<std::string> shown_commands(const ShownStage& stage) {
  std::vector<std::string> texts;
  if (!stage.job.details.commands) return texts;
  for (const Command& command : stage.spec.commands) texts.push_back(command_text(command));
  return texts;
}

const FieldTable<JobTaskInfo>& job_task_table() {
  using Row = JobTaskInfo;
  static const auto& table = *new FieldTable<Row>{
      {"state", &Row::state},
      {"attempt", &Row::attempt},
      {"failures", &Row::failures},
      {"losses", &Row::losses},
      {"task", &Row::task},
      {"input", &Row::input, omit_empty},
      {"retired_at", or_null(&Row::retired_at), omit_empty},
      {"result", [](const Row& row) { return row.result.view(); }, omit_empty},
      {"exit", [](const Row& row) { return shown_exit(row.exit); }, omit_empty},
      {"signal", [](const Row& row) { return shown_signal(row.exit); }, omit_empty}};
  return table;
}

const FieldTable<ShownStage>& stage_counts_table() {
  using Row = ShownStage;
  static const auto& table = *new FieldTable<Row>{
      {"waiting", waiting_in_stage},
      {"running", [](const Row& row) { return row.progress.counts.launched; }},
      {"succeeded", [](const Row& row) { return row.progress.counts.succeeded; }},
      {"failed", [](const Row& row) { return row.progress.counts.failed; }}};
  return table;
}

const FieldTable<ShownStage>& stage_table() {
  using Row = ShownStage;
  static const auto& table = *new FieldTable<Row>(
      "StageDetails", "A stage of a job. `tasks` counts its tasks by state.",
      {{"name", [](const Row& row) { return row.spec.name; }},
       {"after", [](const Row& row) { return row.spec.after; }},
       {"instances", [](const Row& row) { return row.spec.instances; }},
       {"resources", [](const Row& row) { return row.spec.resources; }},
       {"attempts", [](const Row& row) { return row.spec.attempts_max; }},
       {"kill_grace", [](const Row& row) { return to_text(row.spec.kill_grace); }},
       {"waiting", waiting_in_stage},
       {"launched", [](const Row& row) { return row.progress.counts.launched; }},
       {"succeeded", [](const Row& row) { return row.progress.counts.succeeded; }},
       {"failed", [](const Row& row) { return row.progress.counts.failed; }},
       {"when", [](const Row& row) { return row.spec.settings.when; }},
       {"outcome", [](const Row& row) { return row.progress.outcome; }},
       {"cause", [](const Row& row) { return row.progress.cause; },
        OnlyIf([](const Row& row) { return row.progress.cause != StageCause::none; })},
       {"began_at", [](const Row& row) { return row.progress.began_at; }},
       {"ended_at", [](const Row& row) { return row.progress.ended_at; }},
       {"tasks", std::identity(), stage_counts_table(), SchemaType{"{integer}"}},
       {"result",
        [](const Row& row) {
          return row.progress.tasks.size() == 1 ? row.progress.tasks[0].result.view() : "";
        },
        omit_empty},
       {"pieces", [](const Row& row) { return std::span(row.progress.tasks); }, job_task_table(),
        OnlyIf([](const Row& row) { return row.job.details.tasks; }, InHttp::never)},
       {"settings", [](const Row& row) { return RawJson{to_shown_json(row.spec.settings)}; },
        OnlyIf([](const Row& row) { return row.job.details.settings || row.job.is_for_command; },
               InHttp::always)},
       {command_table(),
        [](const Row& row) { return row.job.details.commands ? &row.spec.command : nullptr; }},
       {"commands", shown_commands, omit_empty}});
  return table;
}

}  // namespace

const FieldTable<JobInfo>& job_row_table() {
  using Row = JobInfo;
  static const auto& table = *new FieldTable<Row>(
      "JobRow", "A job, with the numbers of its tasks.",
      {{"id", &Row::id, "JOB"},
       {"name", &Row::name, "NAME"},
       {"kind", [](const Row& row) { return row.kind == JobKind::service ? "service" : "batch"; },
        "KIND", SchemaType{"=batch,service"}},
       {standing_table<Row>()},
       {"state", [](const Row& row) { return to_string(row.state); }, "STATE"},
       {"tasks", shown_task_count, "TASKS"},
       {"waiting", [](const Row& row) { return is_terminal(row.state) ? 0 : row.counts.waiting; },
        "WAITING"},
       {"launched", [](const Row& row) { return row.counts.launched; }, "LAUNCHED"},
       {"succeeded", [](const Row& row) { return row.counts.succeeded; }, "SUCCEEDED"},
       {"failed", [](const Row& row) { return row.counts.failed; }, "FAILED"},
       {"launches", [](const Row& row) { return row.counts.launches; }},
       {"failures", [](const Row& row) { return row.counts.failures; }, "FAILURES"},
       {"losses", [](const Row& row) { return row.counts.losses; }, "LOSSES"},
       {"held", &Row::is_held, OnlyIf(&Row::is_held), SchemaType{"boolean|null"}},
       {"submitted", age_of(&Row::submitted_at), "AGE"},
       {"ended", or_null(&Row::ended_at)},
       {"message", shown_job_message, "MESSAGE"}});
  return table;
}

const FieldTable<JobFailure>& job_failure_table() {
  using Row = JobFailure;
  static const auto& table = *new FieldTable<Row>{
      {"task", &Row::task, "FAILED TASK"},
      {"attempts", &Row::attempts, "ATTEMPTS"},
      {"exit", [](const Row& row) { return shown_exit(row.exit); }, "EXIT"},
      {"input", &Row::input, omit_empty, SchemaType{"string|null"},
       HeadingIfAny("INPUT", [](const Row& row) { return !row.input.empty(); })},
      {"why",
       [](const Row& row) {
         return row.reason + (row.reason.empty() || row.message.empty() ? "" : ": ") + row.message;
       },
       "WHY"},
      {"detail", &Row::detail, typed_reason_table(), omit_empty}};
  return table;
}

const FieldTable<ShownJob>& job_details_table() {
  using Row = ShownJob;
  const OnlyIf of_service([](const Row& row) { return !row.info.service.empty(); });
  const OnlyIf of_batch(
      [](const Row& row) { return row.info.spec && row.info.kind == JobKind::batch; });
  static const auto& table = *new FieldTable<Row>(
      "JobDetails", "A job. `settings` has the keys of job files.",
      {{job_row_table(), [](const Row& row) { return &row.info; }},
       {"submitted_at", [](const Row& row) { return row.info.submitted_at; }},
       {"ended_at",
        [](const Row& row) {
          return is_terminal(row.info.state) ? row.info.ended_at : WallTime();
        }},
       {"revision", [](const Row& row) { return row.info.revision; }},
       {"service", [](const Row& row) { return row.info.service; }, of_service},
       {"version", [](const Row& row) { return row.info.version; }, of_service},
       {"retried_at", [](const Row& row) { return row.info.retried_at; }, of_batch},
       {"waits_for", [](const Row& row) { return row.info.waits_for; }, of_batch},
       {"settings", shown_job_settings, of_batch},
       {"stages", shown_stages, stage_table(),
        OnlyIf([](const Row& row) { return row.info.spec.has_value(); }, InHttp::always)},
       {"failed_tasks", [](const Row& row) { return row.info.failed_tasks; }, job_failure_table(),
        OnlyIf([](const Row& row) { return row.is_for_command && row.info.kind == JobKind::batch; },
               InHttp::never)}});
  return table;
}

Json json_of(const JobRecord& job, JobDetails details) {
  const JobInfo info = details_of(job, {.tasks = details.tasks});
  return json_from<Json>(job_details_table().json({info, details}));
}

}  // namespace cluster::operators

namespace cluster {

std::string_view outcome_text(const StageInfo& stage) {
  if (stage.outcome == StageOutcome::open) return stage.counts.launched > 0 ? "running" : "waiting";
  if (stage.outcome != StageOutcome::failed || stage.cause == StageCause::none)
    return word_of(stage.outcome);
  return stage.cause == StageCause::stop ? "stopped" : "interrupted";
}

Listing list_of(const std::vector<JobInfo>& jobs, WallTime now) {
  std::vector<std::reference_wrapper<const JobInfo>> sorted(jobs.begin(), jobs.end());
  std::ranges::stable_sort(sorted, std::greater{},
                           [](const JobInfo& job) { return job.submitted_at; });
  return operators::job_row_table().list(sorted, now);
}

Listing list_of(const std::vector<JobFailure>& failures) {
  return operators::job_failure_table().list(failures);
}

std::string to_json(const JobInfo& job) {
  const operators::ShownJob shown{.info = job, .details = {}, .is_for_command = true};
  return printed(json_from<operators::Json>(operators::job_details_table().json(shown)), 2);
}

}  // namespace cluster
