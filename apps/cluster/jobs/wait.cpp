// `cluster wait`: waits for the end of batches, and exits with their code.
#include <fmt/format.h>

#include <algorithm>
#include <cstdio>
#include <memory>

#include "cli.hpp"
#include "client.hpp"
#include "cluster/client/listings.hpp"
#include "jobs/progress.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

struct WaitForJobsOptions {
  ConnectOptions client;
  std::vector<std::string> jobs;
  std::vector<std::string> given;
  bool json = false;
};

// A name stands for its only active job, or else for the latest one.
Result<JobHandle> job_to_await(const CliClient& client, const std::string& given) {
  const auto name = client.name_to_read(given);
  if (!name) return name.error();
  const auto found = client.job_api().search({.name = *name, .ended_max = 1}).get();
  if (!found) return found.error();
  Result<std::vector<JobInfo>> jobs = found->jobs;
  if (jobs->empty()) jobs = client.job_api().find(*name).get();  // Its error names a similar job.
  if (!jobs) return jobs.error();
  const auto has_ended = [](const JobInfo& job) { return is_terminal(job.state); };
  if (!std::ranges::all_of(*jobs, has_ended)) std::erase_if(*jobs, has_ended);
  const JobInfo& job = jobs->back();
  if (job.kind == JobKind::service) {
    return Error{Errc::invalid_argument,
                 *name + " is a service; `cluster deploy --wait` waits until one is ready"};
  }
  if (has_ended(job) || jobs->size() == 1) return JobHandle{job.id};
  return Error{
      Errc::invalid_argument,
      fmt::format("several jobs are called '{}'; name them by their ids, such as {} and {}", *name,
                  jobs->front().id, job.id)};
}

int cmd_wait_for_jobs(const WaitForJobsOptions& options) {
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  const bool has_limit = std::ranges::count(options.given, "--timeout") > 0;
  const WaitLimit limit(**client, has_limit ? options.client.timeout : Duration());
  std::vector<JobHandle> handles;
  for (const std::string& name : options.jobs) {
    const auto handle = job_to_await(**client, name);
    if (!handle) return fail(handle.error());
    handles.push_back(*handle);
  }
  int code = 0;
  for (const JobHandle& handle : handles) {
    const auto job = follow_job(limit.client(), handle);
    if (!job) return limit.fail(job.error());
    std::puts((options.json ? to_json(*job) : std::string(to_string(job->state))).c_str());
    std::fflush(stdout);
    if (code == 0) code = job->exit_code.value_or(1);
  }
  return code;
}

}  // namespace

void add_wait(CliCommand program) {
  const auto options = std::make_shared<WaitForJobsOptions>();
  const CliCommand command =
      program.add("wait", "Wait for the end of jobs, and exit with their code",
                  [options] { return cmd_wait_for_jobs(*options); });
  command.option("job", options->jobs, "Their ids or names").not_empty().required();
  command.json(options->json);
  add_client(command, options->client);
  command.note_given(options->given);
  command.footer(
      "Examples:\n"
      "  cluster wait report\n"
      "  cluster wait --timeout 2h load-1f0c9a3b train-77d2e410\n\n"
      "Prints the final state of each job. Progress and the last lines of failed tasks go to\n"
      "standard error. The exit code is that of the first job that has not succeeded.\n"
      "If --timeout is given, it limits the whole wait. The jobs continue then, and after Ctrl-C.");
}

}  // namespace cluster::app
