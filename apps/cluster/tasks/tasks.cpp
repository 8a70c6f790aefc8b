// `cluster tasks`: lists running and ended tasks, and the reasons why tasks wait.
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

int cmd_tasks(const TasksOptions& options) {
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  const auto job = (*client)->name_to_read(options.list.job);
  if (!job) return fail(job.error());
  TaskListOptions wanted = options.list;
  wanted.job = *job;
  const auto whole = (*client)->task_api().list(wanted).get();
  if (whole) {
    print(list_of(*whole, wall_now()), options.json);
    return 0;
  }
  if (whole.error().code != Errc::truncated) return fail(whole.error());
  wanted.allow_missing = true;
  if (const auto front = (*client)->task_api().list(wanted).get())
    print(list_of(*front, wall_now()), options.json);
  std::fflush(stdout);
  return fail(whole.error());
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
    command.number("--limit", options->list.ended_max,
                   "Of tasks that have ended, list only the latest ones; default: all");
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
