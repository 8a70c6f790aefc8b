// The instances of services, for the templates of tasks: `src/agentlib/network/proxy` follows the
// masters' list, and each service has a file with its part of it in the agent's directory. Tasks
// can be prepared with the last known instances while no master answers.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "api/wire/service_messages.hpp"

namespace cluster::agentlib {

std::string service_files_directory(const std::string& agent_directory);

// Returns the instances of a service that run, by their numbers; none if it has none. Returns
// nothing if the masters' list has not arrived yet.
std::optional<std::vector<wire::InstanceRow>> read_instances(const std::string& directory,
                                                             const std::string& service);

class ServiceFiles {
 public:
  explicit ServiceFiles(std::string directory) : directory_(std::move(directory)) {}

  // Returns the services whose instances have changed.
  std::set<std::string> update(const wire::InstanceRows&);
  // False if the disk has refused something, which the next `update` writes again.
  bool is_complete() const { return unwritten_.empty(); }

 private:
  const std::string directory_;
  std::map<std::string, std::set<std::string>> services_of_;  // By the groups of the list.
  std::map<std::string, std::string> unwritten_;              // Contents, by services.
};

}  // namespace cluster::agentlib
