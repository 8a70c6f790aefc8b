// `cluster outputs`: downloads the outputs of a batch.
#include <cstdio>
#include <memory>

#include "cli.hpp"
#include "client.hpp"
#include "cluster/client/json.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

struct OutputsArguments {
  ConnectOptions client;
  std::string job;        // Its id or its name.
  std::string stage;      // Empty: all.
  std::string directory;  // Empty: the job's id.
  bool by_input = false;
  bool json = false;
};

int cmd_outputs(const OutputsArguments& options) {
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  const auto stages =
      (*client)
          ->job_api()
          .download_outputs(
              options.job, options.directory,
              {.stage = options.stage, .allow_missing = true, .by_input = options.by_input})
          .get();
  if (!stages) return fail(stages.error());
  if (options.json) std::printf("%s\n", record_to_json(*stages, 2).c_str());
  int code = 0;
  for (const StageDownload& stage : *stages) {
    if (!options.json && !stage.directory.empty()) std::printf("%s\n", stage.directory.c_str());
    if (stage.is_array && !options.by_input && !options.json && !stage.directory.empty())
      complain("the directories in " + stage.directory +
               " are numbered from 0; --by-input names them by input");
    if (stage.problem.empty()) continue;
    complain(stage.problem);
    code = 1;
  }
  return code;
}

}  // namespace

void add_outputs(CliCommand program) {
  const auto options = std::make_shared<OutputsArguments>();
  const CliCommand command = program.add("outputs", "Download the output files of a batch",
                                         [options] { return cmd_outputs(*options); });
  command.option("job", options->job, "The job's id, or its name for the latest one")
      .not_empty()
      .required();
  command.option("stage", options->stage, "A stage of the job; default: all");
  command.option("--to", options->directory, "The directory for the files; default: the job's id")
      .not_empty();
  command.flag("--by-input", options->by_input,
               "Name the directories of an array's tasks by input instead of index");
  command.json(options->json);
  add_client(command, options->client);
  command.footer(
      "Creates and prints a directory for each stage. Exits with 1 if any outputs are missing.\n\n"
      "Examples:\n"
      "  cluster outputs train\n"
      "  cluster outputs sales report --to today");
}

}  // namespace cluster::app
