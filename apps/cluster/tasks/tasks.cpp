// `cluster tasks`: lists running and ended tasks, and the reasons why tasks wait.
#include <memory>
#include <utility>

#include "cli.hpp"
#include "client.hpp"
#include "job_finder.hpp"
#include "listing.hpp"
#include "operator/lists/lists.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

struct TasksOptions {
  ConnectOptions client;
  bool json = false;
  bool open_only = false;
  std::string job;
  std::uint32_t limit = 1000;
};

Result<wire::TaskRows> tasks_of(CliClient& client, const TasksOptions& options,
                                const std::string& job) {
  return client.ask<wire::TaskRows>(
      wire::GetTasks{.job = JobId(job), .ended = !options.open_only, .limit = options.limit});
}

// The versions of a service are jobs with the same name.
Result<wire::TaskRows> tasks_of_name(CliClient& client, const TasksOptions& options) {
  const auto jobs = find_jobs(client, options.job);
  if (!jobs) return jobs.error();
  wire::TaskRows all;
  for (const JobRecord& job : *jobs) {
    auto tasks = tasks_of(client, options, job.spec.id.value());
    if (!tasks) return tasks;
    for (wire::TaskRow& row : tasks->rows) all.rows.push_back(std::move(row));
  }
  return all;
}

int cmd_tasks(const TasksOptions& options) {
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  auto tasks = tasks_of(**client, options, options.job);
  if (tasks && tasks->rows.empty() && !options.job.empty()) {
    tasks = tasks_of_name(**client, options);
  }
  if (!tasks) return fail(tasks.error());
  Listing(operators::list_of(*tasks, wall_now())).print(options.json);
  return 0;
}

}  // namespace

void add_tasks(CliCommand program) {
  const auto options = std::make_shared<TasksOptions>();
  const CliCommand command =
      program.add("tasks", "List tasks that run, wait (and why) or have ended",
                  [options] { return cmd_tasks(*options); });
  command.flag("--json", options->json, "An array of objects instead of a table");
  command.flag("--open", options->open_only, "Only tasks that have not ended");
  command.option("job,--job", options->job,
                 "Only tasks of the job with this id or name, or of this service");
  command.number("--limit", options->limit, "Of tasks that have ended, list only the latest ones")
      .shows_default();
  add_client(command, options->client);
  command.footer("Examples:\n  cluster tasks --open\n  cluster tasks web --json");
}

}  // namespace cluster::app
