// Stops jobs and removes services, for `cluster kill`, `jobs remove` and `services remove`.
#pragma once

#include <string>

#include "cli.hpp"
#include "cluster/client.hpp"

namespace cluster::app {

// These print what they have done, and return the exit code. The client's timeout limits the wait.
int remove_service(const Client&, const std::string& name, bool waits, bool as_json,
                   const ChangeOptions& = {});
int stop_job(const Client&, const std::string& name, bool waits, bool as_json,
             const ChangeOptions& = {});
int abort_job(const Client&, const std::string& name, bool waits, bool as_json,
              const ChangeOptions& = {});

// Adds `remove` to `jobs` or `services`.
void add_removal(CliCommand kind, const std::string& help, const std::string& examples,
                 decltype(&stop_job) remove);

}  // namespace cluster::app
