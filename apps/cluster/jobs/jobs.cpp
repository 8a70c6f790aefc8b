// `cluster jobs`: lists the jobs and their progress.
#include "client.hpp"
#include "listing.hpp"
#include "operator/lists/lists.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

int cmd_jobs(const ListOptions& options) {
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  auto jobs = (*client)->ask<wire::JobRows>(wire::GetJobs{});
  if (!jobs) return fail(jobs.error());
  Listing(operators::list_of(*jobs, wall_now())).print(options.json);
  return 0;
}

}  // namespace

void add_jobs(CliCommand program) {
  add_list(program, "jobs", "List jobs and their progress", cmd_jobs);
}

}  // namespace cluster::app
