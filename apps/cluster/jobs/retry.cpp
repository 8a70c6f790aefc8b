// `cluster retry`: runs again what has not succeeded of a batch.
#include <memory>

#include "cli.hpp"
#include "client.hpp"
#include "jobs/progress.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

struct RetryOptions {
  ConnectOptions client;
  std::string job;    // Its id or its name.
  std::string stage;  // Runs again completely. Empty: none does.
  ChangeOptions change;
  WaitOption wait;
  bool json = false;
};

int cmd_retry(const RetryOptions& options) {
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  const auto job =
      (*client)->retry_job(options.job, {.stage = options.stage}, options.change).get();
  if (!job) return fail(job.error());
  return report_job(**client, *job, options.wait, options.json);
}

}  // namespace

void add_retry(CliCommand program) {
  const auto options = std::make_shared<RetryOptions>();
  const CliCommand command = program.add("retry", "Rerun the unsuccessful tasks of an ended batch",
                                         [options] { return cmd_retry(*options); });
  command.option("job", options->job, "The job's id, or its name for the latest one")
      .not_empty()
      .required();
  command
      .option("--stage", options->stage,
              "Also run this stage again, and all that come after it, although they succeeded")
      .not_empty();
  command.wait(options->wait, "Show progress until the batch ends");
  command.json(options->json);
  add_change_options(command, options->change);
  add_client(command, options->client);
  command.footer(
      "The job keeps its id. Prints it.\n\n"
      "Examples:\n"
      "  cluster retry report\n"
      "  cluster retry report-1f0c9a3b --stage train --wait");
}

}  // namespace cluster::app
