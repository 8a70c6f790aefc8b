// Follows jobs, and turns their end into the exit code and message of a program.
#pragma once

#include <string>

#include "client.hpp"
#include "model/records.hpp"

namespace cluster::app {

struct JobResult {
  // The code of `exit_code_of`, but 127 or 126 if the command could not be run.
  int code = 0;
  std::string reason;   // One word, such as "memory_limit". Empty: the exit code says enough.
  std::string message;  // The reason as a sentence for people.
};

// Asks the master about the task that decided the result, because the master knows more about it
// than the job's record.
JobResult result_of(CliClient&, const JobRecord&);

// Follows a service until every instance is launched, and a batch to its end, and prints the
// progress on standard error. Returns the exit code.
int follow_job(CliClient&, const JobId&);

}  // namespace cluster::app
