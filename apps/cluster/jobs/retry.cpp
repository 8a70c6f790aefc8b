// `cluster retry`: runs again what has not succeeded of a batch.
#include <cstdio>
#include <memory>

#include "cli.hpp"
#include "client.hpp"
#include "job_finder.hpp"
#include "job_result.hpp"
#include "text.hpp"
#include "wire/task_messages.hpp"

namespace cluster::app {
namespace {

struct RetryOptions {
  ConnectOptions client;
  std::string job;    // Its id or its name.
  std::string stage;  // Runs again completely. Empty: none does.
  bool wait = false;
};

int cmd_retry(const RetryOptions& options) {
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  const auto jobs = find_jobs(**client, options.job);
  if (!jobs) return fail(jobs.error());
  const JobRecord& job = jobs->back();
  if (!options.stage.empty()) {
    const auto stage = find_stage(job.spec, options.stage);
    if (!stage) return fail(stage.error());
  }
  const JobId& id = job.spec.id;
  const auto done =
      ask_when_able<wire::Done>(**client, wire::RetryJobRequest{.job = id, .stage = options.stage});
  if (!done) {
    // If a master fails before it answers, the request is sent again, and the job runs already.
    const auto now = (*client)->ask<wire::JobAnswer>(wire::GetJob{.job = id});
    const bool runs_again = is_terminal(job.state) && now && !is_terminal(now->job.state);
    if (!runs_again) return fail(done.error());
  }
  std::printf("%s\n", id.value().c_str());
  std::fflush(stdout);
  return options.wait ? follow_job(**client, id) : 0;
}

}  // namespace

void add_retry(CliCommand program) {
  const auto options = std::make_shared<RetryOptions>();
  const CliCommand command =
      program.add("retry", "Run again what has not succeeded of a batch that has ended",
                  [options] { return cmd_retry(*options); });
  command.option("job", options->job, "The job's id, or its name for the latest one")
      .not_empty()
      .required();
  command
      .option("--stage", options->stage,
              "Also run this stage again, and all that come after it, although they succeeded")
      .not_empty();
  command.flag("--wait", options->wait, "Show progress until the batch ends");
  add_client(command, options->client);
  command.footer(
      "The job keeps its id. Prints it.\n\n"
      "Examples:\n"
      "  cluster retry report\n"
      "  cluster retry report-1f0c9a3b --stage train --wait");
}

}  // namespace cluster::app
