// Names the optional features of a node (cluster/node_feature.hpp), for errors and between masters.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/result.hpp"

namespace cluster {

// Only the names are sent.
enum class FeatureId : std::uint8_t {
  services,
  schedules,
  images,
  backups,
  volumes,
  network,
  ca,
  pools,
  teams,
  migration,
};
using FeatureSet = std::set<FeatureId>;

FeatureSet every_feature();
std::vector<std::string> feature_names(const FeatureSet&);
// Returns "cluster::node_services, cluster::node_ca" for these names.
std::string feature_libraries(const std::vector<std::string>& names);

// Returns `unsupported` with the sentence: WHO lacks the feature "ca" (library cluster::node_ca).
Error missing_feature_error(std::string_view who, FeatureId);

}  // namespace cluster
