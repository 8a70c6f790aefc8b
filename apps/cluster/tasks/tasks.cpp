// `cluster tasks`: lists running and ended tasks, and the reasons why tasks wait.
#include <algorithm>
#include <cstdio>
#include <memory>

#include "cli.hpp"
#include "client.hpp"
#include "cluster/client/listings.hpp"
#include "listing.hpp"
#include "task_options.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

struct TasksOptions {
  ConnectOptions client;
  bool json = false;
  TaskListOptions list;
};

Result<std::uint64_t> count_queued_tasks(const Client& client, const std::string& job,
                                         std::size_t rows) {
  // The status is small at any size, but it waits for masters that are down.
  constexpr std::size_t short_list_max = 1000;
  if (job.empty() && rows > short_list_max) {
    auto status = client.status().get();
    if (!status) return status.error();
    return status->tasks["waiting"];
  }
  const auto found = client.search_jobs({.states = {"active"}, .name = job}).get();
  if (!found) return found.error();
  std::uint64_t waiting = 0;
  for (const JobInfo& one : found->jobs) waiting += one.counts.waiting;
  return waiting;
}

// Masters list only the front of a long queue or of a large array.
void report_unlisted_tasks(const Client& client, const std::string& job,
                           const std::vector<TaskInfo>& tasks) {
  const auto listed = static_cast<std::uint64_t>(
      std::ranges::count_if(tasks, [](const TaskInfo& task) { return task.agent.empty(); }));
  if (listed == 0 && !job.empty()) return;  // The tasks of a named job come first.
  const auto waiting = count_queued_tasks(client, job, tasks.size());
  if (!waiting) return complain("further tasks may be waiting: " + waiting.error().context);
  if (*waiting <= listed) return;
  complain("only " + std::to_string(listed) + " of " + std::to_string(*waiting) +
           " waiting tasks are listed; `cluster jobs` shows their jobs");
}

int cmd_tasks(const TasksOptions& options) {
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  const auto job = (*client)->name_to_read(options.list.job);
  if (!job) return fail(job.error());
  TaskListOptions wanted = options.list;
  wanted.job = *job;
  const auto tasks = (*client)->tasks(wanted).get();
  if (!tasks) return fail(tasks.error());
  print(list_of(*tasks, wall_now()), options.json);
  std::fflush(stdout);
  report_unlisted_tasks(**client, *job, *tasks);
  return 0;
}

}  // namespace

void add_task_details(CliCommand parent, const std::string& name);  // In task.cpp.

void add_tasks(CliCommand program) {
  const auto options = std::make_shared<TasksOptions>();
  const auto describe = [options](CliCommand command) {
    command.json(options->json);
    command.flag("--open", options->list.open_only, "Only tasks that have not ended");
    command.option("job,--job", options->list.job,
                   "Only tasks of the job with this id or name, or of this service");
    command
        .number("--limit", options->list.ended_max,
                "Of tasks that have ended, list only the latest ones")
        .shows_default();
    add_client(command, options->client);
  };
  const CliCommand tasks = program.add_kind(
      "tasks", "List running, pending and ended tasks", [options] { return cmd_tasks(*options); },
      describe);
  add_task_details(tasks, "show");
  add_task_removal(tasks);
  tasks.footer("Examples:\n  cluster tasks --open\n  cluster tasks web --json");
}

}  // namespace cluster::app
