// Shows the progress of a change while a command waits for it.
#pragma once

#include <stop_token>
#include <thread>

#include "cli.hpp"
#include "cluster/client.hpp"

namespace cluster::app {

// Limits all calls of `client()` together to the time of `--wait=DURATION`.
class WaitLimit {
 public:
  WaitLimit(const Client&, Duration limit);  // 0: there is no limit.

  const Client& client() const { return client_; }
  int fail(const Error&) const;  // Prints the error of a call, and returns the exit code.

 private:
  Duration limit_;
  std::stop_source expired_;
  Client client_;
  std::jthread timer_;
};

// Prints on standard error the progress of a job, why it waits, and the last lines of its failures.
// Returns what `JobApi::wait` yields.
Result<JobInfo> follow_job(const Client&, const JobHandle&);

// Mentions --upload if the stage's program, which an agent has not found, is a local file.
void suggest_upload(const StageSpec&);

// Prints the job's id. With `wait`, follows a service until every instance is launched, and a batch
// to its end. Returns the exit code.
int report_job(const Client&, const JobHandle&, WaitOption wait, bool as_json);

}  // namespace cluster::app
