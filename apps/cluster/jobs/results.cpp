// `cluster result`: prints what the tasks of a batch wrote to the file CLUSTER_RESULT.
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <memory>

#include "cli.hpp"
#include "client.hpp"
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

Listing result_list(const std::vector<TaskResult>& results) {
  const bool has_inputs =
      std::ranges::any_of(results, [](const TaskResult& one) { return !one.input.empty(); });
  Listing list({{"stage", "STAGE"},
                {"index", "INDEX"},
                {"input", has_inputs ? "INPUT" : ""},
                {"result", "RESULT"}});
  for (const TaskResult& one : results)
    list.add({one.stage, Cell::number(one.index), one.input, std::string(one.result.view())});
  return list;
}

void print_result(std::string text) {
  if (::isatty(STDOUT_FILENO) == 1) text = for_terminal(std::move(text));
  if (!text.ends_with('\n')) text += '\n';
  std::fwrite(text.data(), 1, text.size(), stdout);
}

int cmd_result(const ResultOptions& options) {
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  const auto name = (*client)->name_to_read(options.job);
  if (!name) return fail(name.error());
  const auto found =
      (*client)->job_api().results(*name, {.stage = options.stage, .allow_missing = true}).get();
  if (!found) return fail(found.error());
  if (found->results.empty() && !options.json) {
    return fail(Error{Errc::not_found, "no task of " + found->job +
                                           " has written a result; tasks write it to the file "
                                           "$CLUSTER_RESULT, and it is there once they succeeded"});
  }
  if (found->tasks == 1 && !options.json) {
    print_result(std::string(found->results.front().result.view()));
  } else {
    print(result_list(found->results), options.json);
  }
  std::fflush(stdout);
  return found->problem.empty() ? 0 : fail({Errc::not_found, found->problem});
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
  command.json(options->json);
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
