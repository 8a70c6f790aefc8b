// `cluster result`: prints what the tasks of a batch wrote to the file CLUSTER_RESULT.
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <memory>

#include "cli.hpp"
#include "client.hpp"
#include "job_finder.hpp"
#include "listing.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

struct ResultOptions {
  ConnectOptions client;
  std::string job;    // Its id or its name.
  std::string stage;  // Empty: all.
  bool json = false;
};

struct JobResults {
  std::size_t tasks = 0;
  std::string last;  // The latest result in the list.
  Listing list;
};

Listing empty_results(const JobSpec& job) {
  const bool has_inputs = std::ranges::any_of(job.stages, is_array);
  return Listing(std::vector<Column>{{"stage", "STAGE"},
                                     {"index", "INDEX"},
                                     {"input", has_inputs ? "INPUT" : ""},
                                     {"result", "RESULT"}});
}

void add_results(const JobRecord& job, std::size_t stage, JobResults& results) {
  if (stage >= job.tasks.size()) return;
  const StageSpec& spec = job.spec.stages[stage];
  std::uint32_t index = 0;
  for (const JobTask& task : job.tasks[stage]) {
    const std::string text(task.output->result.view());
    if (!text.empty()) {
      results.list.add({spec.name, Cell::number(index), input_of(spec, index), text});
      results.last = text;
    }
    ++index;
  }
  results.tasks += index;
}

void print_result(std::string text) {
  if (::isatty(STDOUT_FILENO) == 1) text = for_terminal(std::move(text));
  if (!text.ends_with('\n')) text += '\n';
  std::fwrite(text.data(), 1, text.size(), stdout);
}

int cmd_result(const ResultOptions& options) {
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  const auto found = find_job_to_read(**client, options.job);
  if (!found) return fail(found.error());
  const JobRecord& job = *found;
  JobResults results{.list = empty_results(job.spec)};
  if (!options.stage.empty()) {
    const auto stage = find_stage(job.spec, options.stage);
    if (!stage) return fail(stage.error());
    add_results(job, *stage, results);
  } else {
    for (std::size_t stage = 0; stage < job.spec.stages.size(); ++stage) {
      // Stages that deal with a failure have no part in the job's result.
      const bool is_usual = job.spec.stages[stage].settings.when != StageCondition::failed;
      if (is_usual) add_results(job, stage, results);
    }
  }
  if (results.list.size() == 0 && !options.json) {
    return fail(Error{Errc::not_found, "no task of " + job.spec.id.value() +
                                           " has written a result; tasks write it to the file "
                                           "$CLUSTER_RESULT, and it is there once they succeeded"});
  }
  if (results.tasks == 1 && !options.json) {
    print_result(results.last);
  } else {
    results.list.print(options.json);
  }
  return 0;
}

}  // namespace

void add_result(CliCommand program) {
  const auto options = std::make_shared<ResultOptions>();
  const CliCommand command = program.add("result", "Print the results of a batch's tasks",
                                         [options] { return cmd_result(*options); });
  command.option("job", options->job, "The job's id, or its name for the latest one")
      .not_empty()
      .required();
  command.option("stage", options->stage, "A stage of the job; default: all");
  command.flag("--json", options->json, "An array of objects instead of text");
  add_client(command, options->client);
  command.footer(
      "Prints only the text for one task, and a table for several. Tasks write results of up to\n"
      "4096 bytes to the file $CLUSTER_RESULT.\n\n"
      "Examples:\n"
      "  cluster result report\n"
      "  cluster result report check\n"
      "  cluster result report --json");
}

}  // namespace cluster::app
