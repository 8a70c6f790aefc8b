#include "agentlib/container/stored_support.hpp"

#include <sstream>

#include "agentlib/limits/machine_watch.hpp"
#include "base/files/whole_file.hpp"

namespace cluster::agentlib {

HostSupport reconcile_host_support(const std::string& agent_directory, HostSupport probed) {
  const std::string name = "host-support";
  const auto space = read_disk_space(agent_directory);
  if (!space || !space->is_full(false)) {
    std::string text = probed.no_containers + '\0' + probed.no_overlay + '\0';
    for (const AgentFeature& one : probed.features) text += one.name + '\0' + one.missing + '\0';
    write_file(agent_directory, name, text, {});
    return probed;
  }
  std::istringstream fields(read_file(agent_directory + "/" + name).value_or(""));
  const auto next = [&fields](std::string& to) { return std::getline(fields, to, '\0').good(); };
  HostSupport stored;
  if (!next(stored.no_containers) || !next(stored.no_overlay)) return probed;
  stored.features = probed.features;
  for (AgentFeature one; next(one.name) && next(one.missing);) {
    for (AgentFeature& feature : stored.features) {
      if (feature.name == one.name && !feature.missing.empty()) feature = one;
    }
  }
  return stored;
}

}  // namespace cluster::agentlib
