// Finds the machines from which instances with `allow_from` accept connections. Pure.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "master/operator/queries/instance_rows.hpp"

namespace cluster::operators {

// Remembers what it has found, so it must not outlive a change of the state.
class ClientMachines {
 public:
  explicit ClientMachines(const InstanceSources& sources) : sources_(sources) {}

  struct Found {
    std::set<std::string> addresses{};
    bool is_complete = true;  // False: this leader does not know yet what some agents support.
  };
  // Returns the machines with a task that may connect to the job's instances, if their agents keep
  // other tasks from doing so.
  Found of(const JobRecord&);

 private:
  const Found& with_tasks_of(const std::string& name);

  const InstanceSources& sources_;
  std::map<std::string, Found> found_;
};

// Returns the names of the services and jobs that may connect to the job's instances, with its own.
// Empty: everybody may.
std::vector<std::string> allowed_clients_of(const JobRecord&);

}  // namespace cluster::operators
