// `cluster kill`: ends one task according to its kill policy, or stops a whole job or service.
#include <fmt/format.h>

#include <algorithm>
#include <cstdio>
#include <memory>
#include <string>
#include <vector>

#include "cli.hpp"
#include "client.hpp"
#include "cluster/client/json.hpp"
#include "jobs/removal.hpp"
#include "missing_object.hpp"
#include "task_options.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

struct KillOptions {
  ConnectOptions client;
  std::vector<std::string> targets;
  WaitOption wait;
  ChangeOptions change;
  bool json = false;
  bool only_tasks = false;
  bool skips_cleanup = false;
};

Error unknown_kill_target(const Client& client, const std::string& name) {
  const auto schedule = client.schedule_api().get(name).get();
  if (!schedule && schedule.error().reason.name == "library_missing" &&
      schedule.error().reason.value("in_use") == "true")
    return schedule.error();
  if (schedule) {
    return {
        Errc::not_found,
        fmt::format(
            "{0} is a schedule without a run at present; `cluster schedules remove {0}` removes it",
            name)};
  }
  std::vector<std::string> known;
  if (const auto found = client.job_api().search({.ended_max = 200}).get()) {
    for (const JobInfo& job : found->jobs) known.push_back(job.id);
  }
  const std::string meant = nearest(name, known);
  const std::string absent = "no service, job or living task is called '" + name + "'; ";
  if (const auto ended = client.job_api().find(name).get(); ended && !ended->empty()) {
    // A client without a project may still mean an active job of another one.
    const std::string& id = ended->back().id;
    if (!project_of_name(id).empty())
      return missing_object("job", name, absent + id + " has ended");
  }
  const std::string advice = meant.empty() ? "`cluster services`, `jobs` and `tasks` list them"
                                           : "did you mean '" + meant + "'?";
  return with_project_hint(client, name, missing_object("job", name, absent + advice));
}

void explain_kill_in_batch(const Client& client, const TaskInfo& task) {
  if (task.job.empty()) return;
  const auto job = client.job_api().get(task.job).get();
  if (!job || job->kind != JobKind::batch || !job->spec || task.stage >= job->spec->stages.size())
    return;
  const StageSpec& stage = job->spec->stages[task.stage];
  const TaskSettings& settings = stage.settings;
  if (!settings.gang && (!settings.array.empty() || !settings.inputs.empty())) {
    complain(
        fmt::format("the array's other tasks continue, and the job then fails; `cluster retry {}` "
                    "runs this one again",
                    job->id));
  } else if (settings.gang ||
             (!settings.keep_going && (stage.instances > 1 || job->spec->stages.size() > 1))) {
    complain(
        fmt::format("warning: this is a failed attempt; if it was the last, job {} fails and its "
                    "other tasks are killed",
                    job->id));
  }
}

int kill_task(const Client& client, const std::string& name, const KillOptions& options) {
  auto task = client.task_api().kill(name, options.change).get();
  if (!task && task.error().code == Errc::not_found && !options.only_tasks)
    return fail(unknown_kill_target(client, name));
  if (task && options.wait) task = client.task_api().wait(*task).get();
  if (!task) return fail(task.error());
  if (options.json) {
    std::puts(record_to_json(*task, 2).c_str());
  } else {
    std::printf("%s task %s\n", options.wait ? "killed" : "killing", name.c_str());
    std::fflush(stdout);
    explain_kill_in_batch(client, *task);
  }
  return 0;
}

int kill(const Client& client, const std::string& name, const KillOptions& options) {
  if (options.only_tasks) return kill_task(client, name, options);
  const bool waits = options.wait.is_given;
  const auto service = client.service_api().get(name).get();
  if (service) return remove_service(client, name, waits, options.json);
  // Ids of jobs and tasks look alike. If a job has this id, it is the job that is meant.
  const auto jobs = client.job_api().find(name).get();
  if (!jobs && jobs.error().code != Errc::not_found) return fail(jobs.error());
  const auto is_active = [](const JobInfo& job) { return !is_terminal(job.state); };
  const bool is_job = jobs && (jobs->size() == 1 || std::ranges::any_of(*jobs, is_active));
  if (is_job && options.skips_cleanup) return abort_job(client, name, waits, options.json);
  return is_job ? stop_job(client, name, waits, options.json) : kill_task(client, name, options);
}

int cmd_kill(const KillOptions& options) {
  if (options.targets.size() > 1 && !options.change.idempotency_key.empty()) {
    return fail(
        Error{Errc::invalid_argument, "--idempotency-key covers one change; name one task"});
  }
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  int code = 0;
  for (const std::string& target : options.targets) {
    code = std::max(code, kill((*client)->with({.timeout = options.wait.limit}), target, options));
  }
  return code;
}

}  // namespace

void add_task_removal(CliCommand tasks) {
  const auto options = std::make_shared<KillOptions>();
  options->only_tasks = true;
  const CliCommand command = tasks.add("remove", "Kill tasks; a service replaces them",
                                       [options] { return cmd_kill(*options); });
  command.option("task", options->targets, "Their ids").not_empty().required();
  command.wait(options->wait, "Return once they have ended");
  command.json(options->json);
  add_change_options(command, options->change, false);
  add_client(command, options->client);
  command.footer("Example:\n  cluster tasks remove --wait web-1f0c9a3b.main.0.1");
}

void add_kill(CliCommand program) {
  const auto options = std::make_shared<KillOptions>();
  const CliCommand command =
      program.add("kill", "Kill a task, or stop a job or a service with all its tasks",
                  [options] { return cmd_kill(*options); });
  command.option("target", options->targets, "Ids of tasks or jobs, or names of jobs or services")
      .not_empty()
      .required()
      .completes({Names::services, Names::jobs, Names::tasks});
  command.flag("--no-cleanup", options->skips_cleanup,
               "Skip a batch's stages with when = \"ended\", or kill them if they run");
  command.wait(options->wait, "Return once their tasks have ended");
  command.json(options->json);
  add_client(command, options->client);
  command.footer(
      "Examples:\n"
      "  cluster kill web                     # the job or service with all its tasks\n"
      "  cluster kill --wait web-1f0c9a3b     # the same; return once all of them have ended\n"
      "  cluster kill web-1f0c9a3b.main.0.1   # one task; a service starts another one");
}

}  // namespace cluster::app
