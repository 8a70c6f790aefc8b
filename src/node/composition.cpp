#include "node/composition.hpp"

#include <algorithm>
#include <filesystem>
#include <string>
#include <system_error>

#include "api/pki/holder/folder.hpp"

namespace cluster {

void NodeComposition::add(const std::vector<NodeFeature>& features) {
  for (const NodeFeature& feature : features) {
    if (std::ranges::count(added_, feature.add_, &NodeFeature::add_) > 0) continue;
    added_.push_back(feature);
    feature.add_(*this);
  }
}

Result<void> NodeComposition::check(const NodeOptions& options) const {
  struct Use {
    bool is_used;
    FeatureId feature;
    std::string what;
  };
  std::error_code ignored;
  const std::string& addresses = options.service_addresses;
  const Use uses[] = {
      {static_cast<bool>(options.enrollment), FeatureId::ca, "`enrollment` is set"},
      // Without the feature, it would neither renew its certificate nor obey revocations.
      {std::filesystem::exists(options.directory + "/pki/" + pki::state_file, ignored),
       FeatureId::ca, "the certificates of " + options.directory + " are managed by its cluster"},
      {options.ingress.has_value(), FeatureId::network, "`ingress` is set"},
      {!addresses.empty() && addresses != "none", FeatureId::network, "`service_addresses` is set"},
      {options.machine_providers != nullptr, FeatureId::pools, "`machine_providers` is set"},
  };
  for (const Use& use : uses) {
    if (use.is_used && !master.has(use.feature))
      return missing_feature_error(use.what + ", but this node", use.feature);
  }
  return {};
}

}  // namespace cluster
