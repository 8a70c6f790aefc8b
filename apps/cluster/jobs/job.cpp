// `cluster job`: shows one job with its stages and the settings of their tasks.
#include <algorithm>
#include <cstdio>
#include <memory>

#include "cli.hpp"
#include "client.hpp"
#include "cluster/client/listings.hpp"
#include "jobs/schedules.hpp"
#include "json.hpp"
#include "listing.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

struct ShowJobOptions {
  ConnectOptions client;
  std::string job;  // Its id or its name.
  bool json = false;
  bool file = false;  // Prints the job file.
};

Cell moment_cell(WallTime at) { return at == WallTime() ? Cell::none() : Cell(seconds_text(at)); }

std::string stage_outcome_cell(const StageInfo& stage) {
  const bool is_refused = stage.outcome == StageOutcome::failed && stage.counts.launches == 0;
  return std::string(is_refused ? "not begun" : outcome_text(stage));
}

Listing stages_of(const JobInfo& job) {
  Listing list(std::vector<Column>{{"name", "STAGE"},
                                   {"outcome", "OUTCOME"},
                                   {"tasks", "TASKS"},
                                   {"began", "BEGAN"},
                                   {"ended", "ENDED"},
                                   {"after", "AFTER"}});
  for (std::size_t i = 0; i < job.spec->stages.size(); ++i) {
    const StageSpec& stage = job.spec->stages[i];
    const StageInfo& progress = job.stages[i];
    const JobCount& count = progress.counts;
    std::string after;
    for (const std::string& name : stage.after) after += (after.empty() ? "" : ", ") + name;
    list.add({stage.name, stage_outcome_cell(progress),
              std::to_string(count.succeeded + count.failed) + "/" + std::to_string(count.total),
              moment_cell(progress.began_at), moment_cell(progress.ended_at), after});
  }
  return list;
}

void print_progress(const JobInfo& job) {
  for (const std::string& other : job.waits_for) std::printf("It waits for %s\n", other.c_str());
  std::printf("\n");
  print(stages_of(job), false);
  constexpr std::uint64_t shown_max = 20;
  const std::uint64_t failed = job.counts.failed;
  if (failed > 0) {
    std::printf("\n");
    std::vector<JobFailure> shown = job.failed_tasks;
    shown.resize(std::min<std::size_t>(shown.size(), shown_max));
    print(list_of(shown), false);
  }
  if (failed > shown_max) {
    std::printf("and %s more, which --json shows\n", count_of(failed - shown_max, "task").c_str());
  }
  if (job.state != JobState::failed) return;
  std::printf(
      "\n%s\n",
      with_called_name("`cluster retry " + job.id + "` runs again what has not succeeded").c_str());
}

void print_job(const JobInfo& job) {
  std::printf("%s (%s) is %s: %s\n", job.id.c_str(),
              job.kind == JobKind::service ? "service" : "batch",
              std::string(to_string(job.state)).c_str(), progress_text(job).c_str());
  if (!job.message.empty()) std::printf("%s\n", terminal_line(job.message).c_str());
  if (job.kind == JobKind::batch) print_progress(job);
  const Json json = parse_json(to_json(job));
  for (std::size_t i = 0; i < job.spec->stages.size(); ++i) {
    const StageSpec& stage = job.spec->stages[i];
    std::printf("\n%s: %s, each with %s\n", stage.name.c_str(),
                count_of(stage.instances, "task").c_str(), stage.resources.to_string().c_str());
    const Json& settings = json["stages"][i]["settings"];
    for (const auto& [name, value] : settings.items()) {
      std::printf("  %s = %s\n", name.c_str(), for_terminal(dump_json(value)).c_str());
    }
  }
}

int cmd_job(const ShowJobOptions& options) {
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  const auto name = (*client)->name_to_read(options.job);
  if (!name) return fail(name.error());
  if (options.file) {
    const auto spec = (*client)->job_api().spec(*name).get();
    if (!spec) return fail(spec.error());
    std::printf("%s", spec->to_toml().c_str());
    return 0;
  }
  const auto job = (*client)->job_api().get(*name, {.tasks = options.json}).get();
  if (!job) return fail(job.error());
  if (options.json) {
    std::printf("%s\n", to_json(*job).c_str());
  } else {
    print_job(*job);
  }
  return 0;
}

}  // namespace

// Adds `job` or `jobs show`.
void add_job_details(CliCommand parent, const std::string& name) {
  const auto options = std::make_shared<ShowJobOptions>();
  const CliCommand command = parent.add(name, "Show a job, its stages and their settings",
                                        [options] { return cmd_job(*options); });
  command.option("job", options->job, "The job's id, or its name for the latest one")
      .not_empty()
      .required();
  const CliOption json = command.json(options->json);
  command
      .flag("--file", options->file,
            "Print its job file, with the environment of its tasks; also after its end")
      .excludes(json);
  add_client(command, options->client);
  command.footer(
      "Examples:\n  cluster job web\n  cluster job web-1f0c9a3b --json\n"
      "  cluster job web.2 --file > web.toml        # version 2 of the service web");
}

void add_job(CliCommand program) { add_job_details(program, "job"); }

}  // namespace cluster::app
