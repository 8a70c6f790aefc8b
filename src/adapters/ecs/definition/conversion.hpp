// Converts a task definition of Amazon ECS to a job, for the API and for `cluster import`. Pure.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "adapters/json/object_reader.hpp"
#include "cluster/job_spec.hpp"

namespace cluster::ecs {

using namespace json;
using json::Finding;  // Not `cluster::Finding`.

struct ConvertedDefinition {
  JobSpec job{};  // A batch of one task, named after the family.
  // Maps the names of containers to those in the job. The task's own command has an empty one.
  std::map<std::string, std::string> containers{};
  bool pins_images = true;
  std::vector<std::string> required_volumes{};  // These must exist before a task starts.
  // Why some of its containers would not work. They do not stop a definition that is registered.
  Findings objections{};
  Findings warnings{};  // Only an importer can show them.
};

// The job is usable unless a finding is fatal. `place` is the definition's JSON pointer.
ConvertedDefinition convert_definition(const Json&, const std::string& place, Findings&);

// Returns a service with ECS's defaults, which replaces unhealthy tasks.
JobSpec service_of(ConvertedDefinition);

// True for 1 to 255 letters, digits, hyphens and underscores.
bool is_ecs_name(std::string_view);
// Returns the name if it is a DNS label, and otherwise a similar label that ends in its checksum.
std::string label_of(std::string_view name);

}  // namespace cluster::ecs
