// `cluster job`: shows one job with its stages and the settings of their tasks.
#include <algorithm>
#include <cstdio>
#include <map>
#include <memory>

#include "base/task/task_settings_json.hpp"
#include "base/text/json_text.hpp"
#include "cli.hpp"
#include "client.hpp"
#include "job_files/job_text.hpp"
#include "job_files/job_toml.hpp"
#include "job_finder.hpp"
#include "jobs/schedules.hpp"
#include "json/state_json.hpp"
#include "listing.hpp"
#include "schedules/times.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

struct JobOptions {
  ConnectOptions client;
  std::string job;  // Its id or its name.
  bool json = false;
  bool file = false;  // Prints the job file.
};

// Omits commands and environments, because they may contain passwords.
Json json_of_stage(const StageSpec& stage) {
  return {{"instances", stage.instances},
          {"resources", stage.resources.to_string()},
          {"attempts", stage.attempts_max},
          {"kill_grace", to_text(stage.kill_grace)},
          {"settings", json_from<Json>(to_shown_json(stage.settings))}};
}

// Returns how the service is deployed and scaled. A service that was removed has default settings.
ServiceSettings settings_of(CliClient& client, const JobSpec& job) {
  if (job.service.empty()) return {};
  const auto answer = client.ask<wire::ServiceRows>(wire::GetServices{.name = job.service});
  if (!answer || answer->rows.empty()) return {};
  const ServiceVersion* version = find_version(answer->rows.front().record, job.version);
  return version == nullptr ? ServiceSettings() : version->settings;
}

Cell moment_cell(WallTime at) {
  return at == WallTime() ? Cell::none() : Cell(schedules::iso_time(at));
}

std::string outcome_text(const StageRecord& progress, const JobCount& count) {
  using Outcome = StageRecord::Outcome;
  if (progress.outcome == Outcome::failed && count.launches == 0) return "not begun";
  if (progress.outcome != Outcome::open) return std::string(word_of(progress.outcome));
  return count.launched > 0 ? "running" : "waiting";
}

Listing stages_of(const JobRecord& job) {
  Listing list(std::vector<Column>{{"name", "STAGE"},
                                   {"outcome", "OUTCOME"},
                                   {"tasks", "TASKS"},
                                   {"began", "BEGAN"},
                                   {"ended", "ENDED"},
                                   {"after", "AFTER"}});
  for (std::size_t i = 0; i < job.spec.stages.size(); ++i) {
    const StageSpec& stage = job.spec.stages[i];
    const StageRecord progress = operators::progress_of(job, i);
    const JobCount count = operators::count_tasks(job, i);
    std::string after;
    for (const std::string& name : stage.after) after += (after.empty() ? "" : ", ") + name;
    list.add({stage.name, outcome_text(progress, count),
              std::to_string(count.succeeded + count.failed) + "/" + std::to_string(count.total),
              moment_cell(progress.began_at), moment_cell(progress.ended_at), after});
  }
  return list;
}

// Lists the tasks that failed for good. Why they did is known as long as their history is kept.
Listing failures_of(CliClient& client, const JobRecord& job, std::uint64_t most) {
  Listing list(std::vector<Column>{
      {"task", "FAILED TASK"}, {"attempts", "ATTEMPTS"}, {"exit", "EXIT"}, {"why", "WHY"}});
  if (count_tasks(job).failed == 0) return list;
  std::map<TaskId, std::string> reasons;
  const auto rows =
      client.ask<wire::TaskRows>(wire::GetTasks{.job = job.spec.id, .limit = 100'000});
  if (!rows) complain("why they failed is not known: " + rows.error().context);
  for (std::size_t i = 0; rows && i < rows->rows.size(); ++i) {
    const wire::TaskRow& row = rows->rows[i];
    const TaskStatus& status = row.status;
    const bool has_both = !status.reason.empty() && !status.message.empty();
    reasons[row.key.task] = status.reason + (has_both ? ": " : "") + status.message;
  }
  for (const auto& tasks : job.tasks) {
    for (const JobTask& task : tasks) {
      if (task.state != JobTask::State::failed || list.size() == most) continue;
      const TaskExit exit = task.exit.value_or(TaskExit{});
      list.add({task.task.value(), Cell::number(task.attempt),
                !task.exit ? Cell::none()
                : exit.signal != 0
                    ? Cell::number(128 + exit.signal, "signal " + std::to_string(exit.signal))
                    : Cell::number(exit.code),
                reasons[task.task]});
    }
  }
  return list;
}

void print_progress(CliClient& client, const JobRecord& job) {
  for (const JobId& other : job.waits_for) std::printf("It waits for %s\n", other.value().c_str());
  std::printf("\n");
  stages_of(job).print(false);
  constexpr std::uint64_t shown_max = 20;
  const std::uint64_t failed = count_tasks(job).failed;
  if (failed > 0) {
    std::printf("\n");
    failures_of(client, job, shown_max).print(false);
  }
  if (failed > shown_max) {
    std::printf("and %s more, which --json shows\n", count_of(failed - shown_max, "task").c_str());
  }
  if (job.state != JobState::failed) return;
  std::printf("\n%s\n", with_called_name("`cluster retry " + job.spec.id.value() +
                                         "` runs again what has not succeeded")
                            .c_str());
}

void print_job(CliClient& client, const JobRecord& job) {
  std::printf("%s (%s) is %s: %s\n", job.spec.id.value().c_str(),
              job.spec.kind == JobKind::service ? "service" : "batch",
              std::string(to_string(job.state)).c_str(), progress_text(job).c_str());
  if (!job.message.empty()) std::printf("%s\n", for_terminal(job.message).c_str());
  if (job.spec.kind == JobKind::batch) print_progress(client, job);
  for (const StageSpec& stage : job.spec.stages) {
    std::printf("\n%s: %s, each with %s\n", stage.name.c_str(),
                count_of(stage.instances, "task").c_str(), stage.resources.to_string().c_str());
    const Json settings = json_from<Json>(to_shown_json(stage.settings));
    for (const auto& [name, value] : settings.items()) {
      std::printf("  %s = %s\n", name.c_str(), for_terminal(printed(value)).c_str());
    }
  }
}

int cmd_job(const JobOptions& options) {
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  const auto found = find_whole_job(**client, options.job);
  if (!found && options.file && found.error().code == Errc::not_found) {
    // Perhaps a schedule that has had no run.
    const auto toml = scheduled_job_toml(**client, options.job, nullptr);
    if (toml) return std::printf("%s", toml->c_str()), 0;
  }
  if (!found) return fail(found.error());
  const JobRecord& job = *found;
  if (options.file) {
    const std::string& name = job.spec.name;
    if (schedules::time_of_run(name, job.spec.id.value())) {
      const bool is_run = options.job != name;
      const auto toml = scheduled_job_toml(**client, name, is_run ? &job.spec : nullptr);
      if (toml) return std::printf("%s", toml->c_str()), 0;
    }
    std::printf("%s", job_toml(job.spec, settings_of(**client, job.spec)).c_str());
    return 0;
  }
  if (!options.json) {
    print_job(**client, job);
    return 0;
  }
  Json json = app::json_of(job);
  for (std::size_t i = 0; i < job.spec.stages.size() && i < json["stages"].size(); ++i) {
    json["stages"][i].update(json_of_stage(job.spec.stages[i]));
  }
  if (job.spec.kind == JobKind::batch) {
    json["failed_tasks"] = json_from<Json>(failures_of(**client, job, UINT64_MAX).json());
  }
  std::printf("%s\n", printed(json, 2).c_str());
  return 0;
}

}  // namespace

void add_job(CliCommand program) {
  const auto options = std::make_shared<JobOptions>();
  const CliCommand command = program.add("job", "Show a job, its stages and their settings",
                                         [options] { return cmd_job(*options); });
  command.option("job", options->job, "The job's id, or its name for the latest one")
      .not_empty()
      .required();
  const CliOption json = command.flag("--json", options->json, "An object instead of text");
  command
      .flag("--file", options->file,
            "Print its job file, with the environment of its tasks; also after its end")
      .excludes(json);
  add_client(command, options->client);
  command.footer(
      "Examples:\n  cluster job web\n  cluster job web-1f0c9a3b --json\n"
      "  cluster job web.2 --file > web.toml        # version 2 of the service web");
}

}  // namespace cluster::app
