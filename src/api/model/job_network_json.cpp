#include <algorithm>
#include <utility>

#include "api/model/job_network.hpp"
#include "base/field_json.hpp"

namespace cluster {

std::string to_json(const JobNetworkRecord& record) { return fields::text_with_newer(record); }

Result<JobNetworkRecord> parse_job_network(std::string_view json) {
  return fields::read_with_newer<JobNetworkRecord>(json, "the network of a job");
}

NetworkSettings with_job_network(NetworkSettings settings, const JobNetwork& network) {
  const std::vector<ServiceAlias> declared = std::exchange(settings.aliases, {});
  for (const std::string& name : network.aliases) {
    const auto known = std::ranges::find(declared, name, &ServiceAlias::name);
    settings.aliases.push_back(known == declared.end() ? ServiceAlias{.name = name} : *known);
  }
  settings.segments = network.segments;
  settings.links = network.links;
  settings.internal = network.internal;
  if (network.internal) settings.publish.clear();
  return settings;
}

}  // namespace cluster
