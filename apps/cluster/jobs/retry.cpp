// `cluster retry`: runs again what has not succeeded of a batch, with corrections.
#include <memory>
#include <utility>

#include "cli.hpp"
#include "client.hpp"
#include "jobs/job_file.hpp"
#include "jobs/progress.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

struct RetryOptions {
  ConnectOptions client;
  std::string job;  // Its id or its name.
  std::string file;
  JobFileOptions parameters;
  RerunOptions rerun;
  std::vector<std::uint64_t> indexes;
  std::vector<std::string> uploads;
  std::string resources;
  double cpus = 0;  // 0: it stays.
  double mem = 0;
  ChangeOptions change;
  WaitOption wait;
  bool json = false;
};

Result<RerunOptions> rerun_options_of(const RetryOptions& options) {
  RerunOptions rerun = options.rerun;
  for (const std::uint64_t index : options.indexes)
    rerun.indexes.push_back(static_cast<std::uint32_t>(index));
  auto resources = Resources::parse(options.resources);
  if (!resources) return Error{Errc::invalid_argument, "--resources: " + resources.error().context};
  if (resources->empty() && !options.resources.empty())
    return Error{Errc::invalid_argument,
                 "--resources cannot remove a resource; correct the job file"};
  rerun.resources = *std::move(resources);
  if (options.cpus > 0) rerun.resources.set("cpus", Scalar::from_double(options.cpus));
  if (options.mem > 0) rerun.resources.set("mem", Scalar::from_double(options.mem));
  auto uploads = uploads_of_option(options.uploads);
  if (!uploads) return std::move(uploads).error();
  rerun.uploads = *std::move(uploads);
  if (options.file.empty()) {
    if (options.parameters.parameters.empty()) return rerun;
    return Error{Errc::invalid_argument, "--param needs the job file; name it after the job"};
  }
  auto spec = read_job_file(options.file, options.parameters);
  if (!spec) return std::move(spec).error();
  rerun.spec = *std::move(spec);
  return rerun;
}

void add_rerun_options(CliCommand command, RetryOptions& options) {
  command
      .option("file", options.file,
              "A corrected job file, whose uploads are sent again; -: standard input")
      .not_empty();
  add_parameters(command, options.parameters);
  command
      .option("--upload", options.uploads,
              "SOURCE[:PATH]: replace or add this upload; may be repeated")
      .one_at_a_time();
  command.amount("--cpus", options.cpus, "CPUs for each task of the named or failed stages",
                 Scalar::thousandths(1));
  command.space("--mem", options.mem, "Their memory, in MiB or as in 2GiB", Scalar::whole(1));
  command.option("--resources", options.resources, "Their other resources: \"disk:100\"");
  command
      .option("--only", options.rerun.only,
              "Retry only this stage and those after it; may be repeated")
      .not_empty()
      .one_at_a_time();
  command
      .option("--input", options.rerun.inputs,
              "Retry only the task with this input; may be repeated")
      .one_at_a_time();
  command
      .number("--index", options.indexes, "The same by its index, from 0", 0,
              rules::array_tasks_max)
      .one_at_a_time();
}

int cmd_retry(const RetryOptions& options) {
  const auto rerun = rerun_options_of(options);
  if (!rerun) return fail(rerun.error());
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  const auto job = (*client)->rerun_job(options.job, *rerun, options.change).get();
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
      .option("--stage", options->rerun.stage,
              "Also run this stage again, and all that come after it, although they succeeded")
      .not_empty();
  add_rerun_options(command, *options);
  command.wait(options->wait, "Show progress until the batch ends");
  command.json(options->json);
  add_change_options(command, options->change);
  add_client(command, options->client);
  command.footer(
      "The job keeps its id and its finished results. Prints the id.\n\n"
      "Examples:\n"
      "  cluster retry report\n"
      "  cluster retry sweep sweep.toml             # after you have corrected it or its uploads\n"
      "  cluster retry sweep --input 3 --mem 4GiB\n"
      "  cluster retry report-1f0c9a3b --stage train --wait");
}

}  // namespace cluster::app
