// `cluster jobs`: lists the jobs and their progress.
#include "cli.hpp"
#include "client.hpp"
#include "cluster/client/listings.hpp"
#include "jobs/removal.hpp"
#include "listing.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

int cmd_jobs(const ListOptions& options) {
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  auto jobs = (*client)->jobs().get();
  if (!jobs) return fail(jobs.error());
  print(list_of(*jobs, wall_now()), options.json);
  return 0;
}

}  // namespace

void add_job_details(CliCommand parent, const std::string& name);  // In job.cpp.

void add_jobs(CliCommand program) {
  const CliCommand jobs = add_list(program, "jobs", "List jobs and their progress", cmd_jobs);
  add_job_details(jobs, "show");
  add_removal(jobs, "Stop a job with all its tasks; its record stays in the history",
              "  cluster jobs remove report-1f0c9a3b --wait", stop_job);
}

}  // namespace cluster::app
