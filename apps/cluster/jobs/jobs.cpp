// `cluster jobs`: lists the jobs and their progress.
#include <unistd.h>

#include <cstdio>
#include <memory>
#include <sstream>

#include "cli.hpp"
#include "client.hpp"
#include "cluster/client/listings.hpp"
#include "jobs/removal.hpp"
#include "listing.hpp"
#include "tasks/task_options.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

constexpr std::uint32_t ended_jobs_at_terminal = 50;

struct ListJobsOptions {
  ConnectOptions client;
  JobSearchOptions filter;
  Duration since{};
  bool all = false;
  bool json = false;
};

int cmd_jobs(const ListJobsOptions& options) {
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  const auto name = (*client)->name_to_read(options.filter.name);
  if (!name) return fail(name.error());
  JobSearchOptions filter = options.filter;
  filter.name = *name;
  filter.since = time_ago(options.since);
  if (!options.all && !options.json && !filter.limit && ::isatty(STDOUT_FILENO) != 0)
    filter.ended_max = ended_jobs_at_terminal;
  const auto found = (*client)->job_api().search(filter).get();
  if (!found) return fail(found.error());
  print(list_of(found->jobs, wall_now()), options.json);
  std::fflush(stdout);
  if (found->omitted > 0)
    complain("left out " + count_of(found->omitted, "earlier job") + "; --all lists every one");
  return 0;
}

void add_job_filters(CliCommand command, ListJobsOptions& options) {
  const auto add_states = [&options](const std::string& list) {
    std::istringstream words(list);
    for (std::string word; std::getline(words, word, ',');) options.filter.states.push_back(word);
  };
  command.each("--state", add_states, "Only jobs in these states, as in failed,stopped")
      .not_empty()
      .suggests({"active", "stopping", "succeeded", "failed", "stopped", "skipped"});
  command.option("--name", options.filter.name, "Only jobs of this name, service or schedule")
      .not_empty()
      .completes({Names::jobs});
  command.duration("--since", options.since,
                   "Omit jobs that ended before this long ago, or before a time; 0s: none",
                   {.takes_zero = true, .takes_time = true});
  const CliOption limit = command.number("--limit", options.filter.limit,
                                         "Only this many jobs, the latest ones", 1, UINT32_MAX);
  command.flag("--all", options.all, "List all ended jobs, also at a terminal").excludes(limit);
  command.json(options.json);
  add_client(command, options.client);
}

}  // namespace

void add_job_details(CliCommand parent, const std::string& name);  // In job.cpp.
void add_job_pacing(CliCommand jobs);                              // In pacing.cpp.

void add_jobs(CliCommand program) {
  const auto options = std::make_shared<ListJobsOptions>();
  const CliCommand jobs = program.add_kind(
      "jobs", "List jobs and their progress", [options] { return cmd_jobs(*options); },
      [options](CliCommand command) { add_job_filters(command, *options); });
  jobs.footer(
      "Examples:\n  cluster jobs --state failed --since 12h\n"
      "  cluster jobs --name report --limit 5 --json");
  add_job_details(jobs, "show");
  add_removal(jobs, "Stop a job with all its tasks; its record stays in the history",
              "  cluster jobs remove report-1f0c9a3b --wait", stop_job);
  add_job_pacing(jobs);
}

}  // namespace cluster::app
