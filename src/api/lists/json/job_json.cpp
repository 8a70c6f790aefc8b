// The JSON of jobs, plans and explanations.
#include "api/lists/job_lists.hpp"
#include "api/lists/json/json_parts.hpp"
#include "api/lists/text.hpp"
#include "base/task/task_settings_fields.hpp"
#include "base/text/json_text.hpp"
#include "cluster/client/listings.hpp"

namespace cluster::operators {
namespace {

void add_result(Json& json, const JobTaskInfo& task) {
  if (!task.result.empty()) json["result"] = std::string(task.result.view());
}

Json instance_json(const JobTaskInfo& instance) {
  Json json = {{"state", word_of(instance.state)},
               {"attempt", instance.attempt},
               {"failures", instance.failures},
               {"losses", instance.losses},
               {"task", instance.task}};
  if (instance.retired_at != WallTime()) json["retired_at"] = iso_text(instance.retired_at);
  add_result(json, instance);
  add_exit(json, instance.exit);
  return json;
}

Json stage_json(const JobInfo& job, std::size_t number, const StageSpec& stage,
                const JobDetails& details) {
  const StageInfo& progress = job.stages[number];
  const JobCount& count = progress.counts;
  const std::uint64_t waiting = is_terminal(job.state) ? 0 : count.waiting;
  Json json = {{"name", stage.name},
               {"after", stage.after},
               {"instances", stage.instances},
               {"resources", stage.resources.to_string()},
               {"attempts", stage.attempts_max},
               {"kill_grace", to_text(stage.kill_grace)},
               {"waiting", waiting},
               {"launched", count.launched},
               {"succeeded", count.succeeded},
               {"failed", count.failed},
               {"when", word_of(stage.settings.when)},
               {"outcome", word_of(progress.outcome)},
               {"began_at", iso_text(progress.began_at)},
               {"ended_at", iso_text(progress.ended_at)},
               {"tasks",
                {{"waiting", waiting},
                 {"running", count.launched},
                 {"succeeded", count.succeeded},
                 {"failed", count.failed}}}};
  if (progress.tasks.size() == 1) add_result(json, progress.tasks.front());
  if (details.tasks) json["pieces"] = list_json(progress.tasks, instance_json);
  if (details.settings) json["settings"] = settings_json(stage.settings);
  if (!details.commands) return json;
  add_command(json, stage.command);
  if (!stage.commands.empty()) json["commands"] = list_json(stage.commands, command_text);
  return json;
}

Json job_json(const JobInfo& job, JobDetails details) {
  Json json = json_of(cluster::list_of(std::vector<JobInfo>(1, job), WallTime()), 0);
  json["submitted_at"] = iso_text(job.submitted_at);
  json["ended_at"] = is_terminal(job.state) ? iso_text(job.ended_at) : "";
  json["revision"] = job.revision;
  if (!job.service.empty()) {
    json["service"] = job.service;
    json["version"] = job.version;
  }
  if (!job.spec) return json;
  if (job.kind == JobKind::batch) {
    json["retried_at"] = iso_text(job.retried_at);
    json["waits_for"] = job.waits_for;
    json["settings"] = json_from<Json>(to_json(job.spec->settings));
    if (!details.settings) json["settings"].erase("on_failure");  // May contain a password.
  }
  Json& stages = json["stages"] = Json::array();
  for (std::size_t i = 0; i < job.spec->stages.size() && i < job.stages.size(); ++i) {
    stages.push_back(stage_json(job, i, job.spec->stages[i], details));
  }
  return json;
}

}  // namespace

Json json_of(const JobRecord& job, JobDetails details) {
  return job_json(details_of(job, {.tasks = details.tasks}), details);
}

}  // namespace cluster::operators

namespace cluster {

std::string to_json(const JobInfo& job) {
  operators::Json json = operators::job_json(job, {});
  for (std::size_t i = 0; job.spec && i < json["stages"].size(); ++i) {
    json["stages"][i]["settings"] = operators::settings_json(job.spec->stages[i].settings);
  }
  if (job.kind == JobKind::batch)
    json["failed_tasks"] = json_from<operators::Json>(list_of(job.failed_tasks).json());
  return printed(json, 2);
}

std::string to_json(const Explanation& explanation) {
  operators::Json json{{"summary", explanation.summary},
                       {"reasons", explanation.reasons},
                       {"changes", explanation.changes}};
  if (!explanation.reach.empty()) json["reach"] = explanation.reach;
  return operators::text_of(json);
}

std::string to_json(const ChangePlan& plan) {
  const operators::Json steps = operators::list_json(plan.steps, [](const PlannedStep& step) {
    return operators::Json{{"action", step.action}, {"job", step.job}, {"task", step.task},
                           {"from", step.from},     {"to", step.to},   {"why", step.why}};
  });
  return operators::text_of(
      {{"summary", plan.summary},
       {"steps", steps},
       {"changes", json_from<operators::Json>(list_of(plan.changes).json())}});
}

}  // namespace cluster
