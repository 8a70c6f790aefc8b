// `cluster kill`: ends one task according to its kill policy, or stops a whole job or service.
#include <fmt/format.h>

#include <algorithm>
#include <cstdio>
#include <limits>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "cli.hpp"
#include "client.hpp"
#include "job_finder.hpp"
#include "shell_word.hpp"
#include "task_finder.hpp"
#include "text.hpp"
#include "wire/schedule_messages.hpp"
#include "wire/service_messages.hpp"

namespace cluster::app {
namespace {

struct KillOptions {
  ConnectOptions client;
  std::vector<std::string> targets;
  bool wait = false;
};

Result<void> wait_for_job(CliClient& client, const JobId& job) {
  std::uint64_t revision = 0;
  while (true) {
    auto answer = client.ask<wire::JobAnswer>(
        wire::GetJob{.job = job, .after = revision, .wait = std::chrono::seconds(5)});
    if (!answer) return std::move(answer).error();
    if (is_terminal(answer->job.state)) return {};
    revision = answer->job.revision;
  }
}

// Removes the service with this name. Returns no value if there is none.
std::optional<int> remove_service(CliClient& client, const std::string& name, bool waits) {
  const auto is_there = [&](const wire::GetServices& get) -> Result<bool> {
    auto answer = client.ask<wire::ServiceRows>(get);
    if (!answer) return std::move(answer).error();
    return !answer->rows.empty();
  };
  const auto found = is_there({.name = name});
  // Masters of earlier versions know no services.
  if (!found || !*found) return std::nullopt;
  auto removed = client.ask<wire::Done>(
      wire::ChangeServiceRequest{.name = name, .action = wire::ServiceAction::remove});
  if (!removed) return fail(removed.error());
  while (waits) {
    const auto left = is_there({.name = name,
                                .after = std::numeric_limits<std::uint64_t>::max(),
                                .wait = std::chrono::seconds(5)});
    if (!left) return fail(left.error());
    if (!*left) break;
  }
  std::printf("%s service %s\n", waits ? "removed" : "removing", name.c_str());
  complain("`cluster job " + shell_word(name) + " --file` still prints its job file");
  return 0;
}

int stop_job(CliClient& client, const JobRecord& job, bool waits) {
  const std::string& id = job.spec.id.value();
  if (is_terminal(job.state)) {
    std::printf("job %s has ended already: %s\n", id.c_str(),
                std::string(to_string(job.state)).c_str());
    return 0;
  }
  auto stopped = client.ask<wire::Done>(wire::StopJobRequest{.job = job.spec.id});
  if (!stopped) return fail(stopped.error());
  if (waits) {
    auto ended = wait_for_job(client, job.spec.id);
    if (!ended) return fail(ended.error());
  }
  std::printf("%s job %s\n", waits ? "stopped" : "stopping", id.c_str());
  return 0;
}

// Stops the job with this id, or the only living one with this name. Returns no value if there is
// none.
std::optional<int> stop_job_called(CliClient& client, const std::string& name, bool waits) {
  auto jobs = find_jobs(client, name);
  if (!jobs && jobs.error().code == Errc::not_found) return std::nullopt;
  if (!jobs) return fail(jobs.error());
  if (jobs->size() > 1) {
    std::erase_if(*jobs, [](const JobRecord& job) { return is_terminal(job.state); });
  }
  if (jobs->empty()) return std::nullopt;
  if (jobs->size() == 1) return stop_job(client, jobs->front(), waits);
  std::string ids;
  for (const JobRecord& job : *jobs) ids += (ids.empty() ? "" : ", ") + job.spec.id.value();
  return fail(
      Error{Errc::invalid_argument,
            fmt::format("several jobs are called '{}'; name one by its id: {}", name, ids)});
}

int kill_task(CliClient& client, const std::string& name) {
  const TaskKey task = task_key_of(name);
  auto killed =
      client.ask<wire::Done>(wire::KillTaskRequest{.framework = task.framework, .task = task.task});
  if (!killed && killed.error().code == Errc::not_found) {
    const auto schedules = client.ask<wire::ScheduleRows>(wire::GetSchedules{.name = name});
    if (schedules && !schedules->rows.empty()) {
      return fail(Error{Errc::not_found,
                        fmt::format("{} is a schedule without a run at present; `cluster schedules "
                                    "remove {}` removes it",
                                    name, name)});
    }
    std::vector<std::string> known;
    if (const auto jobs = client.ask<wire::JobRows>(wire::GetJobs{})) {
      for (const JobRecord& job : jobs->jobs) known.push_back(job.spec.id.value());
    }
    const std::string meant = nearest(name, known);
    return fail(Error{Errc::not_found,
                      "no service, job or living task is called '" + name + "'" +
                          (meant.empty() ? "; `cluster services`, `jobs` and `tasks` list them"
                                         : "; did you mean '" + meant + "'?")});
  }
  if (!killed) return fail(killed.error());
  std::printf("killing task %s\n", name.c_str());
  return 0;
}

int kill(CliClient& client, const std::string& name, bool waits) {
  if (const auto code = remove_service(client, name, waits)) return *code;
  // Ids of jobs and tasks look alike. If a job has this id, it is the job that is meant.
  if (const auto code = stop_job_called(client, name, waits)) return *code;
  return kill_task(client, name);
}

int cmd_kill(const KillOptions& options) {
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  int code = 0;
  for (const std::string& target : options.targets) {
    code = std::max(code, kill(**client, target, options.wait));
  }
  return code;
}

}  // namespace

void add_kill(CliCommand program) {
  const auto options = std::make_shared<KillOptions>();
  const CliCommand command =
      program.add("kill", "End a task, or stop a job or a service with all its tasks",
                  [options] { return cmd_kill(*options); });
  command.option("target", options->targets, "Ids of tasks or jobs, or names of jobs or services")
      .not_empty()
      .required();
  command.flag("--wait", options->wait, "Return once the jobs have stopped");
  add_client(command, options->client);
  command.footer(
      "Examples:\n"
      "  cluster kill web                     # the job or service with all its tasks\n"
      "  cluster kill --wait web-1f0c9a3b     # the same; return once all of them have ended\n"
      "  cluster kill web-1f0c9a3b.main.0.1   # one task; a service starts another one");
}

}  // namespace cluster::app
