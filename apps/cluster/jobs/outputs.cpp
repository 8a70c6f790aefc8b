// `cluster outputs`: downloads the outputs of a batch.
#include "transfers/outputs.hpp"

#include <fmt/format.h>

#include <csignal>
#include <cstdio>
#include <memory>

#include "cli.hpp"
#include "client.hpp"
#include "job_finder.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

struct OutputsOptions {
  ConnectOptions client;
  std::string job;        // Its id or its name.
  std::string stage;      // Empty: all.
  std::string directory;  // Empty: the job's id.
};

// Returns false if something is missing.
bool download_stage(CliClient& client, const JobRecord& job, std::size_t stage,
                    const std::string& directory) {
  const auto count =
      transfers::download_outputs(client.admin(), job, stage, directory, client.timeout());
  if (!count) {
    complain(count.error().context);
    return false;
  }
  const std::string& name = job.spec.stages[stage].name;
  if (*count > 0) std::printf("%s/%s\n", directory.c_str(), name.c_str());
  const std::size_t all = job.tasks[stage].size();
  if (*count < all)
    complain(fmt::format("stage {}: only {} of {} succeeded and left outputs", name, *count,
                         count_of(all, "task")));
  return *count == all;
}

int cmd_outputs(const OutputsOptions& options) {
  std::signal(SIGPIPE, SIG_IGN);
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  const auto job = find_job_to_read(**client, options.job);
  if (!job) return fail(job.error());
  if (!options.stage.empty()) {
    if (const auto stage = find_stage(job->spec, options.stage); !stage) return fail(stage.error());
  }
  const std::string& id = job->spec.id.value();
  bool has_outputs = false;
  bool is_complete = true;
  for (std::size_t i = 0; i < job->stages.size(); ++i) {
    const StageSpec& stage = job->spec.stages[i];
    const bool is_wanted = options.stage.empty()
                               ? job->stages[i].outcome != StageRecord::Outcome::skipped
                               : stage.name == options.stage;
    if (!is_wanted || stage.settings.outputs.empty()) continue;
    has_outputs = true;
    if (!download_stage(**client, *job, i, options.directory.empty() ? id : options.directory))
      is_complete = false;
  }
  if (has_outputs) return is_complete ? 0 : 1;
  return fail(Error{
      Errc::not_found,
      fmt::format("{} has no `outputs`; `cluster cp TASK:PATH .` copies any file of a sandbox",
                  options.stage.empty() ? id : "stage " + options.stage)});
}

}  // namespace

void add_outputs(CliCommand program) {
  const auto options = std::make_shared<OutputsOptions>();
  const CliCommand command = program.add("outputs", "Download the output files of a batch",
                                         [options] { return cmd_outputs(*options); });
  command.option("job", options->job, "The job's id, or its name for the latest one")
      .not_empty()
      .required();
  command.option("stage", options->stage, "A stage of the job; default: all");
  command.option("--to", options->directory, "The directory for the files; default: the job's id")
      .not_empty();
  add_client(command, options->client);
  command.footer(
      "Creates and prints a directory for each stage. Exits with 1 if any outputs are missing.\n\n"
      "Examples:\n"
      "  cluster outputs train\n"
      "  cluster outputs sales report --to today");
}

}  // namespace cluster::app
