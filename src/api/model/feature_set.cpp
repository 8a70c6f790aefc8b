#include "api/model/feature_set.hpp"

#include <array>

#include "base/reasons/reasons.hpp"

namespace cluster {
namespace {

constexpr std::array feature_words{"services", "schedules", "images", "backups", "volumes",
                                   "network",  "ca",        "pools",  "teams",   "migration"};
static_assert(feature_words.size() == static_cast<std::size_t>(FeatureId::migration) + 1);

}  // namespace

FeatureSet every_feature() {
  FeatureSet all;
  for (std::size_t i = 0; i < feature_words.size(); ++i) all.insert(static_cast<FeatureId>(i));
  return all;
}

std::vector<std::string> feature_names(const FeatureSet& features) {
  std::vector<std::string> names;
  names.reserve(features.size());
  for (const FeatureId feature : features)
    names.emplace_back(feature_words.at(static_cast<std::size_t>(feature)));
  return names;
}

std::string feature_libraries(const std::vector<std::string>& names) {
  std::string libraries;
  for (const std::string& name : names)
    libraries.append(libraries.empty() ? "" : ", ").append("cluster::node_").append(name);
  return libraries;
}

Error missing_feature_error(std::string_view who, FeatureId feature) {
  const auto names = feature_names({feature});
  return (who + (" lacks " + reasons::library_missing(names.front(), feature_libraries(names))))
      .as(Errc::unsupported);
}

}  // namespace cluster
