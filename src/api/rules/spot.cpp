#include "api/rules/spot.hpp"

#include <algorithm>
#include <string>

#include "api/model/pool.hpp"
#include "api/rules/placement_rules.hpp"

namespace cluster::jobs {

bool is_spot(const AgentRecord& agent) {
  const std::string* value = attribute_of(agent, pool_spot_attribute);
  return value != nullptr && *value == "true";
}

bool avoids_spot(const TaskSettings& settings) {
  const auto is_local = [](const VolumeMount& mount) {
    return mount.kind == VolumeKind::persistent && mount.csi.driver.empty();
  };
  return std::ranges::any_of(settings.volumes, is_local) &&
         std::ranges::none_of(settings.placement, is_about_spot);
}

bool is_about_spot(const PlacementRule& rule) { return rule.attribute == pool_spot_attribute; }

PlacementRule rule_against_spot() {
  return {.attribute = pool_spot_attribute, .rule = PlacementOperator::unlike, .value = "true"};
}

}  // namespace cluster::jobs
