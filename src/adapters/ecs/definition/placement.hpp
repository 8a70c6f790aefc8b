// Converts placement constraints and strategies, and the cluster query language. Pure.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "adapters/json/object_reader.hpp"
#include "cluster/result.hpp"
#include "cluster/task_settings.hpp"

namespace cluster::ecs {

// Parses comparisons that are joined by "and": "attribute:disk == ssd and ec2InstanceId in [a, b]".
Result<std::vector<PlacementRule>> parse_expression(std::string_view);

// Reads `placementConstraints` and `placementStrategy`.
void read_placement(json::ObjectReader&, std::vector<PlacementRule>&);

// Returns the text as a regular expression that matches only itself.
std::string literal_pattern(std::string_view);

// Reads `cpuArchitecture`. Agents without the attribute `arch` are taken to have that of this
// program.
void read_architecture(json::ObjectReader& platform, std::vector<PlacementRule>&);

}  // namespace cluster::ecs
